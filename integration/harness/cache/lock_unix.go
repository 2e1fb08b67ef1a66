//go:build unix

package cache

import (
	"context"
	"errors"
	"fmt"
	"os"
	"syscall"
	"time"
)

// lock takes an exclusive lock that lasts until the file is closed or the process ends.
func lock(ctx context.Context, file *os.File) error {
	for {
		if err := syscall.Flock(int(file.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); !errors.Is(err, syscall.EWOULDBLOCK) {
			return err
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("wait for the installer that holds %s: %w", file.Name(), ctx.Err())
		case <-time.After(50 * time.Millisecond):
		}
	}
}
