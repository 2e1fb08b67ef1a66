package child

import (
	"os/exec"
	"runtime"
)

// Run starts cmd, and calls ended with what cmd.Wait returns when it is gone. Unless cmd has attributes of its own, it dies
// with this process on Linux. On Linux the parent-death signal in cmd is tied
// to the thread that forks, not to the process: it is sent when that thread ends, which the Go runtime may let happen at any
// time. So one goroutine, locked to its thread, both starts the child and waits for it.
func Run(cmd *exec.Cmd, ended func(error)) error {
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = attr()
	}
	started := make(chan error)
	go func() {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		err := cmd.Start()
		started <- err
		if err == nil {
			ended(cmd.Wait())
		}
	}()
	return <-started
}
