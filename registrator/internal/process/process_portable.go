//go:build !linux || portable

package process

import "os"

// Only Linux lets the agent watch a process that is not its child.

func Open(int, string) *os.File { return nil }
func HasEnded(int, string) bool { return false }
func Wait(*os.File) bool        { return false }
