package hostfile

import (
	"errors"
	"fmt"
	"os"
	"testing"
	"time"

	"berth/internal/testkit/testutil"
)

func TestSwap_LosesNoConcurrentWrite(t *testing.T) {
	file := func(text string) Entry { return Entry{Kind: Plain, Data: []byte(text), Mode: ModeFile} }
	dir := t.TempDir()
	path, next := dir+"/file", dir+"/next"
	for i := range 100 {
		testutil.NoError(t, errors.Join(os.WriteFile(path, []byte("first"), ModeFile), os.WriteFile(next, []byte("second"), ModeFile)))
		written := make(chan error)
		time.AfterFunc(time.Duration(i)*20*time.Microsecond, func() { written <- os.Rename(next, path) })
		_, err := file("berth").Swap(path, file("first"))
		testutil.NoError(t, errors.Join(err, <-written))
		now, _ := Read(path)
		testutil.Equal(t, string(now.Data), "second")
	}
	swapped, err := file("berth").Swap(path, file("second"))
	testutil.NoError(t, err)
	left, _ := os.ReadDir(dir)
	testutil.Equal(t, fmt.Sprint(swapped, len(left)), "true 1")
}
