package txidem

import (
	"cmp"

	"github.com/txidem/txidem-go/internal/handlertx"
)

// ValidateResults returns an [ErrMisuse] if [ProcessResult] with these options would fail for every message with an id: the
// Guard was made by [NewSQL], its layout cannot store results, or it is partitioned and has no source of message times. Call it
// at startup. It sends nothing to the server; see [Guard.Check] for that.
func (g *Guard) ValidateResults(opts ...Option) error {
	if err := g.pooled(); err != nil {
		return err
	}
	o := collect(nil, opts)
	return cmp.Or(g.extended("results"), o.misfit(false, 1), g.supports(&o.facts))
}

// supports returns an error if no message with an id can be claimed with these options.
func (g *Guard) supports(f *facts) error {
	switch err := g.ready(); {
	case err != nil:
		return err
	case g.partitioned() && g.cfg.MessageTime == nil && f.timeOf == nil && f.made.IsZero():
		return handlertx.Setup("txidem: LayoutPartitioned needs the time of every message: set Config.MessageTime, " +
			"or pass TimeOf to a wrapper that accepts it")
	case f.printOf != nil:
		return g.extended("fingerprints")
	default:
		return nil
	}
}

// mustSupport panics if the Guard cannot work with a wrapper's options, so that the program fails before it takes a message.
func (g *Guard) mustSupport(wrapper string, o options) { mustSetUp(wrapper, g.supports(&o.facts)) }

// mustTransact is mustSupport for a wrapper that begins transactions.
func (g *Guard) mustTransact(wrapper string, o options) {
	mustSetUp(wrapper, g.pooled())
	g.mustSupport(wrapper, o)
}

func mustSetUp(wrapper string, err error) {
	if err != nil {
		panic(err.Error() + " (in " + wrapper + ")")
	}
}
