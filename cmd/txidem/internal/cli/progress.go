package cli

import (
	"os"
	"time"

	"github.com/schollz/progressbar/v3"
	"golang.org/x/term"

	"github.com/txidem/txidem-go/cmd/txidem/internal/quote"
	"github.com/txidem/txidem-go/txidem"
)

// progress draws how far a long work has come, on a terminal, and nothing elsewhere.
type progress struct{ bar *progressbar.ProgressBar }

func (a *app) progress(what string) *progress {
	if a.json || !term.IsTerminal(int(os.Stderr.Fd())) {
		return &progress{}
	}
	return &progress{bar: progressbar.NewOptions64(1,
		progressbar.OptionSetWriter(os.Stderr),
		progressbar.OptionSetDescription(quote.Terminal(what)),
		progressbar.OptionSetWidth(30),
		progressbar.OptionThrottle(100*time.Millisecond),
		progressbar.OptionClearOnFinish(),
	)}
}

// visible reports whether a bar is drawn, so that a total is worth counting.
func (p *progress) visible() bool { return p.bar != nil }

// set draws the bar. That it cannot be drawn stops nobody.
func (p *progress) set(done, of int64) {
	if p.bar != nil && of > 0 {
		p.bar.ChangeMax64(of)
		_ = p.bar.Set64(done)
	}
}

// sweep is set for a sweep.
func (p *progress) sweep(now txidem.SweepProgress) { p.set(now.Scanned, now.Blocks) }

// end takes the bar away.
func (p *progress) end() {
	if p.bar != nil {
		_ = p.bar.Clear()
	}
}
