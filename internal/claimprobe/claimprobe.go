// Package claimprobe lets txidemtest.Break choose the outcome that ClaimTx and ClaimSQL return for a new message. The choice
// travels in the context because the code under test creates the Guard. The outcome is a type parameter because package
// txidem imports this one.
package claimprobe

import "context"

type key struct{}

// With returns a context in which a successful claim returns outcome.
func With[O ~int](ctx context.Context, outcome O) context.Context {
	return context.WithValue(ctx, key{}, outcome)
}

// Outcome returns the outcome set by [With], or else actual.
func Outcome[O ~int](ctx context.Context, actual O) O {
	if outcome, ok := ctx.Value(key{}).(O); ok {
		return outcome
	}
	return actual
}
