package sqlgen

import "github.com/txidem/txidem-go/internal/layout"

// Results holds the statements on a handler's stored result. Parameters of each: message id, consumer.
type Results struct {
	// Store adds the result, its last parameter, to the record. It runs in the claim's transaction.
	Store string

	// Load returns a row with the result, or NULL, if the message was processed.
	Load string
}

// NewResults renders the statements for a table.
func NewResults(t Table) Results {
	if t.Former != "" && !t.Layout.Replaces.Supports(layout.Results) {
		t.Former = ""
	}
	return Results{Store: t.render("store result", options{}), Load: t.render("load result", options{})}
}
