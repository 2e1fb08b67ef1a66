package otel

import (
	"bytes"
	"fmt"
	"image/color"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"gonum.org/v1/plot"
	"gonum.org/v1/plot/font"
	"gonum.org/v1/plot/plotter"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
	"gonum.org/v1/plot/vg/vgsvg"
)

const (
	panelWidth  = 13 * vg.Centimeter
	panelHeight = 5 * vg.Centimeter
	legendWidth = 4.2 * vg.Centimeter
	titleHeight = 8 * vg.Millimeter
	gap         = 5 * vg.Millimeter
)

// colors are those of the lines, in their order.
var colors = []color.RGBA{
	{0x3b, 0x7d, 0xd8, 255},
	{0xe0, 0x8e, 0x1d, 255},
	{0xc8, 0x3c, 0x3c, 255},
	{0x3f, 0x9c, 0x4d, 255},
	{0x8a, 0x5a, 0xb5, 255},
	{0x2a, 0x9d, 0xa8, 255},
	{0x8c, 0x6d, 0x46, 255},
	{0x70, 0x70, 0x70, 255},
}

// drawPanels draws them in two columns, as the dashboard has them.
func drawPanels(t *testing.T, p *server, panels []panel, file string) {
	t.Helper()
	plot.DefaultFont = font.Font{Typeface: "Liberation", Variant: "Sans"}
	plotter.DefaultFont = plot.DefaultFont
	end := time.Now()
	rows := (len(panels) + 1) / 2
	canvas := vgsvg.New(2*panelWidth, panelHeight*vg.Length(rows))
	whole := draw.New(canvas)
	whole.FillPolygon(color.White, []vg.Point{{}, {X: whole.Max.X}, whole.Max, {Y: whole.Max.Y}})
	tiles := draw.Tiles{Rows: rows, Cols: 2, PadX: gap, PadY: gap, PadTop: gap, PadBottom: gap, PadLeft: gap, PadRight: gap}
	for i, panel := range panels {
		panel.draw(t, tiles.At(whole, i%2, i/2), p.lines(panel, end))
	}
	var svg bytes.Buffer
	_, err := canvas.WriteTo(&svg)
	require.NoError(t, err)
	text := strings.ReplaceAll(svg.String(), "font-family:Liberation Sans", "font-family:Liberation Sans,Arial,Helvetica,sans-serif")
	require.NoError(t, os.WriteFile(file, []byte(text), 0o644))
}

// draw draws the lines, and their names beside them.
func (p panel) draw(t *testing.T, canvas draw.Canvas, lines []line) {
	t.Helper()
	stacks := p.FieldConfig.Defaults.Custom.Stacking.Mode == "normal"
	if stacks {
		stack(lines)
	}
	chart, legend := plot.New(), plot.NewLegend()
	for i, l := range slices.Backward(lines) { // so that the lower ones are in front
		drawn, err := plotter.NewLine(l.XYs)
		require.NoError(t, err)
		drawn.Color = colors[i%len(colors)]
		if stacks {
			drawn.FillColor = light(colors[i%len(colors)])
		}
		chart.Add(drawn)
		legend.Add(l.name, drawn)
	}
	title := p.Title + map[string]string{"ops": ", per second", "s": ", in seconds"}[p.FieldConfig.Defaults.Unit]
	heading := chart.Title.TextStyle
	heading.XAlign, heading.Font.Size = draw.XLeft, 11
	canvas.FillText(heading, vg.Point{X: canvas.Min.X, Y: canvas.Max.Y}, title)
	chart.X.Min, chart.X.Max, chart.Y.Min = 0, pictured.Seconds(), 0
	chart.X.Tick.Marker = plot.TickerFunc(minutes)
	legend.Top, legend.Left, legend.Padding = true, true, vg.Millimeter
	legend.TextStyle.Font.Size = chart.X.Tick.Label.Font.Size
	chart.Draw(draw.Crop(canvas, 0, -legendWidth, 0, -titleHeight))
	legend.Draw(draw.Crop(canvas, canvas.Max.X-canvas.Min.X-legendWidth+gap, 0, 0, -titleHeight))
}

// stack has each line stand on the one before.
func stack(lines []line) {
	below := map[float64]float64{}
	for _, l := range lines {
		for i, at := range l.XYs {
			below[at.X] += at.Y
			l.XYs[i].Y = below[at.X]
		}
	}
}

// light is a color with three parts of white.
func light(c color.RGBA) color.Color {
	part := func(v uint8) uint8 { return uint8((int(v) + 3*255) / 4) }
	return color.RGBA{part(c.R), part(c.G), part(c.B), 255}
}

func minutes(_, most float64) (all []plot.Tick) {
	for s := 0.0; s <= most; s += 30 {
		all = append(all, plot.Tick{Value: s, Label: fmt.Sprintf("%d:%02d", int(s)/60, int(s)%60)})
	}
	return all
}
