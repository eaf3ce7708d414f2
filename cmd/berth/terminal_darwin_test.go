package main

import (
	"os"
	"testing"
)

func terminal(t *testing.T) (screen, keyboard *os.File) {
	t.Skip("this test opens a terminal with the ioctls of Linux")
	return nil, nil
}
