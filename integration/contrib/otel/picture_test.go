package otel

import (
	"flag"
	"fmt"
	"math"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/stretchr/testify/assert"
	"gonum.org/v1/plot/plotter"

	txidemotel "github.com/txidem/txidem-go/contrib/otel"
)

var picture = flag.String("picture", "", "draw the panels over a run of three minutes into this file: make picture")

const (
	pictured     = 3 * time.Minute
	rateInterval = 10 * time.Second
	lead         = 2 * rateInterval // so that the picture begins without what was before
)

// work makes deliveries for as long as the picture shows. There is trouble in its second minute.
func (s *shop) work(telemetry *txidemotel.Telemetry) {
	others := newShop(s.t, telemetry)
	start := time.Now()
	var running sync.WaitGroup
	running.Go(func() {
		for n := 0.0; time.Since(start) < lead+pictured; n++ {
			assert.NoError(s.t, others.process(s.t.Context(), fmt.Sprint("other-", n)))
			time.Sleep(time.Duration(150+80*math.Sin(n/60)) * time.Millisecond)
		}
	})
	time.Sleep(lead + pictured/3)
	for round := 1000; time.Since(start) < lead+pictured*2/3; round++ {
		s.everything(telemetry, round)
	}
	running.Wait()
}

// line is one of a panel. X is in seconds from the beginning of the picture.
type line struct {
	name string
	plotter.XYs
}

// lines asks for the lines of a panel.
func (s *server) lines(p panel, end time.Time) (all []line) {
	start := end.Add(-pictured).Unix()
	for _, target := range p.Targets {
		var data struct {
			Result []struct {
				Metric map[string]string
				Values [][2]any
			}
		}
		s.get("/api/v1/query_range?"+url.Values{
			"query": {target.Expr}, "start": {fmt.Sprint(start)}, "end": {fmt.Sprint(end.Unix())}, "step": {"2"},
		}.Encode(), &data)
		for _, r := range data.Result {
			name := regexp.MustCompile(`{{\w+}}`).ReplaceAllStringFunc(target.LegendFormat, func(label string) string {
				return r.Metric[strings.Trim(label, "{}")]
			})
			if drawn := points(r.Values, float64(start)); len(drawn) > 0 {
				all = append(all, line{name, drawn})
			}
		}
	}
	return all
}

// points reads what Prometheus answers. There is no point where a quantile has no deliveries.
func points(values [][2]any, start float64) (all plotter.XYs) {
	for _, v := range values {
		if y, err := strconv.ParseFloat(v[1].(string), 64); err == nil && !math.IsNaN(y) {
			all = append(all, plotter.XY{X: v[0].(float64) - start, Y: y})
		}
	}
	return all
}
