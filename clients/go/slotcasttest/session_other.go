//go:build !unix

package slotcasttest

import "syscall"

// ownSession exists here so that tests with NewJob compile on systems where no node runs.
func ownSession() *syscall.SysProcAttr { return nil }
