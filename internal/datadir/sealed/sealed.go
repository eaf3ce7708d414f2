// Package sealed writes small files that the next start needs, with checksums. After a crash a file has either its old or its
// new content, and damage is noticed. The checksums are in a second file, so that people and older versions can read the
// first one. A file without checksums is accepted as it is.
//
// Format 1 of the checksums has no header. A later one must begin with "berth-sum <version>":
// Read and Write refuse it with format.ErrNewer.
package sealed

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"log/slog"
	"os"
	"strings"

	"berth/internal/datadir/disk"
	"berth/internal/datadir/format"
)

// Suffix is added to the name of a file for the file with its checksums.
const Suffix = ".sum"

// ErrDamaged: the content does not match the checksums.
var ErrDamaged = errors.New("its content is not what was written")

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// maxRepair is the size of the largest file in which a changed bit is searched.
const maxRepair = 4 << 10

// Write replaces a file and its checksums. It writes nothing when the file has that content already.
func Write(name string, content []byte, mode fs.FileMode) error {
	if err := checkFormat(name); err != nil {
		return err
	}
	// The checksums are replaced first. A crash may leave the old content, so they must match that too.
	lines := line(content)
	if old, err := os.ReadFile(name); err == nil && bytes.Equal(old, content) {
		if b, err := os.ReadFile(name + Suffix); err == nil && strings.HasPrefix(string(b), lines) {
			return nil
		}
	} else if err == nil && Holds(name, old) {
		lines += line(old)
	}
	if err := disk.Replace(name+Suffix, []byte(lines), mode); err != nil {
		return err
	}
	return disk.Replace(name, content, mode)
}

// line has the checksum twice, so that damage of the line itself is noticed.
func line(content []byte) string { return sum(content) + " " + sum(content) + "\n" }

func sum(b []byte) string { return fmt.Sprintf("%08x", crc32.Checksum(b, castagnoli)) }

// Read returns the content of a file. In a small file it corrects one changed bit. For other damage it returns ErrDamaged.
func Read(name string, log *slog.Logger) ([]byte, error) {
	if err := checkFormat(name); err != nil {
		return nil, err
	}
	b, err := os.ReadFile(name)
	known := sums(name)
	if err != nil || known == nil || known[sum(b)] {
		return b, err
	}
	for i := 0; len(b) <= maxRepair && i < 8*len(b); i++ {
		b[i/8] ^= 1 << (i % 8)
		if known[sum(b)] {
			log.Error("one bit of a file has changed on disk and was corrected: check the disk", "file", name)
			return b, nil
		}
		b[i/8] ^= 1 << (i % 8)
	}
	return nil, fmt.Errorf("%s is damaged: %w", name, ErrDamaged)
}

// Holds tells whether content matches the checksums of the file name. It is true when there are none.
func Holds(name string, content []byte) bool {
	known := sums(name)
	return known == nil || known[sum(content)]
}

func checkFormat(name string) error {
	b, _ := os.ReadFile(name + Suffix) // checksums are optional
	return format.Check(name+Suffix, format.HeaderVersion(b, "berth-sum %d\n"), 1)
}

// sums are the checksums for the file name; nil when they are missing or damaged.
func sums(name string) map[string]bool {
	b, err := os.ReadFile(name + Suffix)
	if err != nil || len(b) == 0 {
		return nil
	}
	known := map[string]bool{}
	for l := range strings.Lines(string(b)) {
		one, two, _ := strings.Cut(strings.TrimSpace(l), " ")
		if one != two || len(one) != 8 {
			return nil
		}
		known[one] = true
	}
	return known
}
