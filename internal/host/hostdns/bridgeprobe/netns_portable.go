//go:build !linux || portable

package bridgeprobe

import (
	"errors"
	"os"
)

var errNoNetns = errors.New("network namespaces need Linux")

// InNetns fails, because the containers of a Mac are in a virtual machine.
func InNetns(string, func()) error { return errNoNetns }

func newNetns() (*os.File, error) { return nil, errNoNetns }
