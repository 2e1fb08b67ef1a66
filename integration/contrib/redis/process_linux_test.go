package redis

import "syscall"

// serverAttr makes the kernel kill a server when the thread that started it ends, and that is at the latest when this
// process does. The goroutine of a server holds its thread until the server is gone.
func serverAttr() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
}
