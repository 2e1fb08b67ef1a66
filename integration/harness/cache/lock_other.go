//go:build !unix

package cache

import (
	"context"
	"errors"
	"os"
)

func lock(context.Context, *os.File) error {
	return errors.New("installing test servers requires a Unix system")
}
