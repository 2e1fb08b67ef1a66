package main

import (
	"errors"
	"fmt"
	"image/color"
	"slices"
	"strings"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/plotter"
	"gonum.org/v1/plot/plotutil"
	"gonum.org/v1/plot/vg"

	"github.com/txidem/txidem-go/integration/bench/results"
)

// bars are the APIs in the chart, from the bottom up. The methods serve [plotter.NewBarChart] and [plotter.NewXErrorBars].
type bars []results.Figures

func barsOf(r *results.Report) bars {
	var all bars
	for _, f := range slices.Backward(r.Cell(results.OneMilli).Figures) {
		if f.Group == results.API {
			all = append(all, f)
		}
	}
	return all
}

func (b bars) Len() int                { return len(b) }
func (b bars) Value(i int) float64     { return b[i].Latency.Median }
func (b bars) XY(i int) (x, y float64) { return b.Value(i), float64(i) }

func (b bars) XError(i int) (below, above float64) {
	r := b[i].Latency
	if r.High == 0 {
		return 0, 0
	}
	return r.Median - r.Low, r.High - r.Median
}

// addBars draws the ratios and their confidence intervals.
func addBars(p *plot.Plot, b bars) error {
	chart, chartErr := plotter.NewBarChart(b, barWidth)
	intervals, intervalsErr := plotter.NewXErrorBars(b)
	if err := errors.Join(chartErr, intervalsErr); err != nil {
		return err
	}
	chart.Horizontal, chart.Color, chart.LineStyle.Width = true, color.RGBA{R: 107, G: 174, B: 214, A: 255}, 0
	p.Add(chart, intervals)
	return nil
}

// addLimit marks the baseline on each bar, and not on the lines of the labels.
func addLimit(p *plot.Plot, bars int) error {
	for i := range bars {
		y := float64(i)
		line, err := plotter.NewLine(plotter.XYs{{X: 1, Y: y - 0.25}, {X: 1, Y: y + 0.25}})
		if err != nil {
			return err
		}
		line.Color, line.Dashes = color.Gray{90}, plotutil.Dashes(1)
		p.Add(line)
	}
	return nil
}

// addLabels puts each bar's name and number on a line of their own above it. They begin at the left edge and have the
// whole width, so that they fit in whatever font they are shown.
func addLabels(p *plot.Plot, bars bars) error {
	at := plotter.XYLabels{XYs: make(plotter.XYs, len(bars)), Labels: make([]string, len(bars))}
	for i, b := range bars {
		at.XYs[i] = plotter.XY{X: 0, Y: float64(i)}
		at.Labels[i] = fmt.Sprintf("%s vs. %s: %s", b.Name, strings.ToLower(b.Baseline), b.Latency)
	}
	labels, err := plotter.NewLabels(at)
	if err != nil {
		return err
	}
	labels.Offset = vg.Point{Y: barWidth/2 + vg.Points(4)}
	p.Add(labels)
	return nil
}
