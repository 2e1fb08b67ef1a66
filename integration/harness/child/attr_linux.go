package child

import "syscall"

// attr makes the kernel kill the process when the thread that started it ends.
func attr() *syscall.SysProcAttr { return &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} }
