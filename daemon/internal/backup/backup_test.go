package backup

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"berth/internal/testkit/testutil"
	"berth/store/archive"
)

// source saves its content as JSON in an archive, padded to size bytes.
type source struct {
	cluster          string
	size             atomic.Int64
	ahead            atomic.Int64 // how far its clock is
	corrupt, lagging atomic.Bool
	content          atomic.Pointer[Content]
}

func (s *source) ClusterID() string { return s.cluster }

func (s *source) Content() (Content, error) {
	if s.lagging.Load() {
		return Content{}, ErrNotCurrent
	}
	return *cmp.Or(s.content.Load(), new(Content)), nil
}

func (s *source) Now() time.Time { return time.Now().Add(time.Duration(s.ahead.Load())) }

func (s *source) Save(w io.Writer, sequence int64) error {
	content, _ := s.Content()
	content.Restores = 0
	text, _ := json.Marshal(content)
	var file bytes.Buffer
	if err := archive.Write(&file, map[string]int64{"Sequence": sequence}, bytes.NewReader(text), int64(len(text))); err != nil {
		return err
	}
	_, err := w.Write(append(file.Bytes(), strings.Repeat(" ", max(0, int(s.size.Load())-file.Len()))...))
	return err
}

func (s *source) Verify(r io.Reader) error {
	if _, err := s.Read(r); err != nil || s.corrupt.Load() {
		return errors.New("bad checksum")
	}
	return nil
}

func (*source) Read(r io.Reader) (c Content, err error) {
	padded, _ := io.ReadAll(r)
	_, err = archive.Read(bytes.NewReader(bytes.TrimRight(padded, " ")), func(r io.Reader, _ int64) error {
		return json.NewDecoder(r).Decode(&c)
	})
	return c, err
}

func TestIsPrivateTmp(t *testing.T) {
	const mounts = "700 650 0:50 /systemd-private-1f-berth.service-AbC/tmp /tmp rw,relatime - tmpfs tmpfs rw\n" +
		"701 650 8:1 / /var rw - ext4 /dev/sda1 rw\n"
	for dir, want := range map[string]bool{"/tmp": true, "/tmp/bk/": true, "/tmpfiles": false, "/var/backups": false} {
		testutil.Equal(t, isPrivateTmp(mounts, dir), want)
	}
}

func TestScheduler(t *testing.T) {
	dir := t.TempDir()
	testutil.NoError(t, os.WriteFile(filepath.Join(dir, "19990101T000000Z.snap"), nil, 0o600)) // the operator's
	synctest.Test(t, func(t *testing.T) {
		src := &source{cluster: "old"}
		// run is one life of the agent. The fake clock starts at midnight.
		run := func(d time.Duration, want string) (failure error) {
			t.Helper()
			s := New("n", Config{Directory: dir, Interval: time.Hour, Keep: 2}, src, testutil.Logger(t))
			ctx, cancel := context.WithTimeout(t.Context(), d)
			defer cancel()
			testutil.NoError(t, s.Run(ctx))
			entries, _ := os.ReadDir(dir)
			var names []string
			for _, e := range entries {
				names = append(names, strings.NewReplacer("berth-n-", "", "20000101T", "", "00Z.snap", "").Replace(e.Name()))
			}
			testutil.Equal(t, strings.Join(names, " "), "19990101T0000 "+want)
			return s.Failure()
		}
		run(150*time.Minute, "old-0100 old-0200")
		run(20*time.Minute, "old-0100 old-0200") // a restart adds none
		run(20*time.Minute, "old-0200 old-0300") // and skips none

		src.corrupt.Store(true)
		if run(2*time.Hour, "old-0200 old-0300") == nil {
			t.Error("a corrupt snapshot is no failure")
		}
		src.corrupt.Store(false)
		src.lagging.Store(true)
		testutil.NoError(t, run(50*time.Minute, "old-0200 old-0300"))

		src = &source{cluster: "new"} // the server was wiped
		run(150*time.Minute, "new-0700 new-0800 old-0200 old-0300")
	})
}
