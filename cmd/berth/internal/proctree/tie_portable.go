//go:build !linux || portable

package proctree

import "syscall"

// tieToSupervisor asks for nothing, because macOS has neither subreapers nor a signal at the death of a parent.
func tieToSupervisor() *syscall.SysProcAttr { return nil }
