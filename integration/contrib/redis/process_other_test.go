//go:build !linux

package redis

import "syscall"

// serverAttr asks for nothing: a server outlives a test process that is killed.
func serverAttr() *syscall.SysProcAttr { return nil }
