package suite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"runtime"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/txidem/txidem-go/txidem"
)

const idHeader = "Payment-Id"

// Payment is the suite's message.
type Payment struct {
	ID     string `json:"id"`
	Defect defect `json:"defect"`
}

// ReadHeaders takes the id from a header if the body has none.
func (p *Payment) ReadHeaders(h txidem.Headers) { p.ID = cmp.Or(p.ID, h.Get(idHeader)) }

// defect is how the handler fails.
type defect string

const (
	none          defect = ""
	permanent     defect = "permanent"
	failing       defect = "failing"
	misuse        defect = "misuse"
	committing    defect = "committing"
	missingColumn defect = "missing column"
	panicking     defect = "panicking"
	exiting       defect = "exiting"
	verbose       defect = "verbose"
)

func book(ctx context.Context, tx pgx.Tx, p Payment) error {
	if _, err := tx.Exec(ctx, `INSERT INTO booked (id) VALUES ($1)`, p.ID); err != nil {
		return err
	}
	switch p.Defect {
	case permanent:
		return txidem.Permanent(errors.New("card declined"))
	case failing:
		return errors.New("card declined")
	case misuse:
		return tx.Commit(ctx)
	case committing:
		_, err := tx.Conn().Exec(ctx, `COMMIT`)
		return err
	case missingColumn:
		_, err := tx.Exec(ctx, `SELECT currency FROM booked`)
		return err
	case panicking:
		panic("card declined")
	case exiting:
		runtime.Goexit()
	case verbose:
		return errors.New("card\r\x00\x1b\xff declined" + strings.Repeat("€", 100_000))
	case none:
	}
	return nil
}

// ids returns the ids from one number up to, and not including, another.
func ids(from, to int) []string {
	var all []string
	for i := from; i < to; i++ {
		all = append(all, strconv.Itoa(i))
	}
	return all
}

func payments(d defect, ids ...string) []Raw {
	all := make([]Raw, len(ids))
	for i, id := range ids {
		all[i].Body = fmt.Appendf(nil, `{"id":%q,"defect":%q}`, id, d)
	}
	return all
}

// withDuplicates repeats an earlier id after three of every ten.
func withDuplicates(ids []string) []string {
	var all []string
	for i, id := range ids {
		all = append(all, id)
		if i%10 < 3 {
			all = append(all, ids[i/2])
		}
	}
	return all
}
