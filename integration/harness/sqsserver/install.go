package sqsserver

import (
	"context"
	"crypto/sha256"
	"embed"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/txidem/txidem-go/integration/harness/cache"
)

//go:embed launcher/*.py
var launcher embed.FS

//go:embed launcher/requirements.txt
var requirements []byte

// Install installs moto from PyPI into the shared cache, unless it is there, and returns the Python interpreter that has it.
func Install(ctx context.Context) (string, error) {
	folder, err := cache.Install(ctx, fmt.Sprintf("moto-%.4x", sha256.Sum256(requirements)), func(folder string) error {
		if err := run(ctx, "python3", "-m", "venv", folder); err != nil {
			return err
		}
		file := filepath.Join(folder, "requirements.txt")
		if err := os.WriteFile(file, requirements, 0o600); err != nil {
			return err
		}
		return run(ctx, interpreter(folder), "-m", "pip", "install", "--no-compile", "--requirement", file)
	})
	if err != nil {
		return "", fmt.Errorf("sqsserver: install moto, which needs Python 3.11 or later with venv: %w", err)
	}
	return interpreter(folder), nil
}

func interpreter(venv string) string { return filepath.Join(venv, "bin", "python") }

func run(ctx context.Context, program string, args ...string) error {
	cmd := exec.CommandContext(ctx, program, args...)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s: %w\n%s", cmd, err, out)
	}
	return nil
}
