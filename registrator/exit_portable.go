//go:build !linux || portable

package registrator

import "os"

func openExit(int, string) *os.File { return nil }
func hasEnded(int, string) bool     { return false }
func waitExit(*os.File) bool        { return false }
