// Command probe delivers messages and reports what they cost. It is built against a release and against the working tree, so
// it may only use what both have. Its argument is the DSN of an empty database.
//
// Each input line holds a quoted scenario name, a number of calls and the messages per call. The probe delivers that many new
// messages and then their duplicates, and prints a line for each half: the round trips and elapsed microseconds per call, and
// the WAL bytes, client CPU microseconds and total CPU microseconds per message.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"os"

	"github.com/google/uuid"

	"github.com/txidem/txidem-go/txidem"
)

func main() {
	if err := run(context.Background(), os.Args[1]); err != nil {
		log.Fatal(err)
	}
}

func run(ctx context.Context, dsn string) error {
	m, err := newMeter(ctx, dsn)
	if err != nil {
		return err
	}
	defer m.close()
	scenarios, err := newScenarios(ctx, m.pool, m.db)
	if err != nil {
		return err
	}
	for sent, input := 0, bufio.NewScanner(os.Stdin); input.Scan(); {
		var name string
		var calls, batch int
		if _, err := fmt.Sscanf(input.Text(), "%q %d %d", &name, &calls, &batch); err != nil {
			return err
		}
		ids := messageIDs(sent, calls*batch)
		sent += len(ids)
		for _, want := range []txidem.Outcome{txidem.Processed, txidem.Duplicate} {
			if err := m.report(ctx, calls, len(ids), func() error { return scenarios[name].deliver(ids, batch, want) }); err != nil {
				return fmt.Errorf("%s, %v: %w", name, want, err)
			}
		}
	}
	return nil
}

// messageIDs returns the same unordered UUIDs in every probe, so that their indexes grow alike.
func messageIDs(first, count int) []string {
	ids := make([]string, count)
	for i := range ids {
		ids[i] = uuid.NewSHA1(uuid.Nil, fmt.Append(nil, first+i)).String()
	}
	return ids
}
