//go:build !linux || portable

package daemon

// raiseBindRight has nothing to do, because only Linux gives capabilities to a program file.
func raiseBindRight() {}
