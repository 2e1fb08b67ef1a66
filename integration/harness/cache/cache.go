// Package cache installs test servers once, into a folder that all test packages and runs share.
package cache

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
)

// Install returns the cache's folder of this name, after calling install to fill it unless an earlier call completed. The
// name must include the version. The cache is CACHE, or txidem-servers in the temporary directory.
//
// install receives the final path, which does not exist yet, so it may record absolute paths. Concurrent callers, in any
// process, wait for it. If it fails or is killed, the next caller starts over.
func Install(ctx context.Context, name string, install func(folder string) error) (string, error) {
	folder, err := filepath.Abs(filepath.Join(cmp.Or(os.Getenv("CACHE"), filepath.Join(os.TempDir(), "txidem-servers")), name))
	if err == nil && !complete(folder) {
		err = installLocked(ctx, folder, install)
	}
	if err != nil {
		return "", fmt.Errorf("install %s: %w", name, err)
	}
	return folder, nil
}

const marker = "complete"

func complete(folder string) bool {
	_, err := os.Stat(filepath.Join(folder, marker))
	return err == nil
}

func installLocked(ctx context.Context, folder string, install func(string) error) error {
	if err := os.MkdirAll(filepath.Dir(folder), 0o755); err != nil {
		return err
	}
	file, err := os.Create(folder + ".lock")
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()
	if err := lock(ctx, file); err != nil {
		return err
	}
	if complete(folder) {
		return nil
	}
	if err := os.RemoveAll(folder); err != nil {
		return err
	}
	if err := install(folder); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(folder, marker), nil, 0o600)
}
