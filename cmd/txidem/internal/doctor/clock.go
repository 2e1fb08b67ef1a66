package doctor

import (
	"context"
	"fmt"
	"time"
)

// The skew that is reported, and the one from which messages made on this machine are refused: txidem takes message times
// up to five minutes ahead of the server.
const (
	skewToTell   = 30 * time.Second
	skewToRefuse = 5 * time.Minute
)

// clock compares this machine's with the server's. What is sure is the difference less the time that the question took.
func (e *examination) clock(ctx context.Context) error {
	var server time.Time
	asked := time.Now()
	if err := e.row(ctx, `SELECT clock_timestamp()`).Scan(&server); err != nil {
		return err
	}
	answered := time.Now()
	ahead, behind := asked.Sub(server), server.Sub(answered)
	skew, how := ahead, "ahead of"
	if behind > ahead {
		skew, how = behind, "behind"
	}
	if skew < skewToTell {
		return nil
	}
	f := Finding{Severity: Advice, Name: "clock", about: how, Text: fmt.Sprintf("this machine's clock is %s %s the server's: "+
		"messages timestamped here appear newer or older than they are, and are rejected if they are more than %s ahead. "+
		"Enable NTP on both machines, for example with timedatectl set-ntp true",
		skew.Round(time.Second), how, skewToRefuse)}
	if ahead >= skewToRefuse {
		f.Severity = Broken
	}
	e.add(f, cure{})
	return nil
}
