//go:build unix

package slotcasttest

import "syscall"

// ownSession lets the program delete the data after a runner has killed the test's whole process group.
func ownSession() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setsid: true} }
