// Package archive reads and writes snapshot archives: a gzipped tar with the files of a Consul snapshot, meta.json,
// state.bin and SHA256SUMS. An archive may come from anywhere, so Read refuses other files, files that are there twice or are
// too large, and wrong checksums.
package archive

import (
	"archive/tar"
	"cmp"
	"compress/gzip"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"berth/internal/datadir/format"
)

// Members of an archive.
const (
	metaFile  = "meta.json"
	stateFile = "state.bin"
	sumsFile  = "SHA256SUMS"
)

const (
	maxSmall   = 1 << 20   // bytes of meta.json and of SHA256SUMS
	maxPadding = 64 << 10  // zeros that tar programs write after the last member
	maxSkipped = 256 << 20 // bytes of a newer archive that are unpacked only for its checksum
)

// version is the newest Meta.Version. Every format must begin with meta.json.
const version = 1

// Meta is the part of meta.json that berth reads.
type Meta struct {
	ID                   string
	Index, Term, Version uint64
	Size                 int64 // of state.bin

	// Archives of Consul, and of berth before 0.4.0, lack these.
	Datacenter string `json:",omitempty"`
	Cluster    string `json:",omitempty"` // the ID that Store.ClusterID has returned
	History    string `json:",omitempty"` // that ID with its recoveries, if it has any; since 0.5.0
}

// Time is when the snapshot was saved, or zero if that is unknown. berth and Consul name a snapshot
// TERM-INDEX-MILLISECONDS.
func (m *Meta) Time() time.Time {
	parts := strings.Split(m.ID, "-")
	if len(parts) != 3 {
		return time.Time{}
	}
	ms, err := strconv.ParseInt(parts[2], 10, 64)
	if t := time.UnixMilli(ms).UTC(); err == nil && ms > 0 && t.Year() <= 9999 { // JSON has no later year
		return t
	}
	return time.Time{}
}

// Write makes an archive with meta as meta.json and a state of size bytes.
func Write(w io.Writer, meta any, state io.Reader, size int64) error {
	m, err := json.Marshal(meta)
	if err != nil {
		return fmt.Errorf("write snapshot: %w", err)
	}
	gz := gzip.NewWriter(w)
	tw := tar.NewWriter(gz)
	var sums strings.Builder
	add := func(name string, r io.Reader, size int64) {
		if err != nil {
			return
		}
		sum := sha256.New()
		if err = tw.WriteHeader(&tar.Header{Name: name, Mode: 0o600, Size: size, ModTime: time.Now()}); err == nil {
			_, err = io.Copy(tw, io.TeeReader(r, sum))
		}
		fmt.Fprintf(&sums, "%x  %s\n", sum.Sum(nil), name)
	}
	add(metaFile, strings.NewReader(string(m)), int64(len(m)))
	add(stateFile, state, size)
	add(sumsFile, strings.NewReader(sums.String()), int64(sums.Len()))
	if err == nil {
		err = tw.Close()
	}
	if err == nil {
		err = gz.Close()
	}
	if err != nil {
		return fmt.Errorf("write snapshot: %w", err)
	}
	return nil
}

// Read reads a whole archive. It calls state with state.bin and its size; state need not read all, and an error from it
// ends Read. The checksums are compared at the end: what state has read is valid only when Read returns no error.
func Read(r io.Reader, state func(r io.Reader, size int64) error) (*Meta, error) {
	gz, err := gzip.NewReader(r)
	if err != nil {
		return nil, err
	}
	meta, got, want := new(Meta), map[string]string{}, map[string]string{}
	var size int64
	tr := tar.NewReader(gz)
	for {
		h, err := tr.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err == nil {
			err = checkMember(h, got)
		}
		if err != nil {
			return nil, err
		}
		sum := sha256.New()
		in := io.TeeReader(tr, sum)
		switch h.Name {
		case metaFile:
			if err = readMeta(in, meta); errors.Is(err, format.ErrNewer) {
				// Corruption can change a number too; gzip's checksum tells.
				_, corrupt := io.Copy(io.Discard, io.LimitReader(gz, maxSkipped))
				return nil, cmp.Or(corrupt, err)
			}
		case stateFile:
			size = h.Size
			err = state(in, size)
		case sumsFile:
			want, err = readSums(in)
		}
		if err == nil {
			_, err = io.Copy(io.Discard, in)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", h.Name, err)
		}
		got[h.Name] = hex.EncodeToString(sum.Sum(nil))
	}
	if err := checkEnd(gz); err != nil {
		return nil, err
	}
	for _, name := range []string{metaFile, stateFile} {
		if got[name] == "" || want[name] != got[name] {
			return nil, fmt.Errorf("%s is missing or does not match its checksum", name)
		}
	}
	meta.Size = size
	return meta, nil
}

func readMeta(r io.Reader, meta *Meta) error {
	var text json.RawMessage
	if err := json.NewDecoder(r).Decode(&text); err != nil {
		return err
	}
	if err := format.Check("the archive", format.JSONVersion(text, "Version"), version); err != nil {
		return err
	}
	return json.Unmarshal(text, meta)
}

// checkMember refuses files that no snapshot archive has. seen are the files before.
func checkMember(h *tar.Header, seen map[string]string) error {
	_, twice := seen[h.Name]
	switch {
	case h.Name != metaFile && h.Name != stateFile && h.Name != sumsFile:
		return fmt.Errorf("it has an unexpected file %.100q", h.Name)
	case twice:
		return fmt.Errorf("it has %s twice", h.Name)
	case h.Typeflag != tar.TypeReg || sparse(h):
		return fmt.Errorf("%s is not a plain file", h.Name)
	case h.Name != stateFile && h.Size > maxSmall:
		return fmt.Errorf("%s has %d bytes, more than %d", h.Name, h.Size, maxSmall)
	}
	return nil
}

// sparse is whether the file has holes: a few bytes of the archive could then become any number of zeros.
func sparse(h *tar.Header) bool {
	for k := range h.PAXRecords {
		if strings.HasPrefix(k, "GNU.sparse") {
			return true
		}
	}
	return false
}

// checkEnd reads the rest, which makes gzip compare its checksum.
func checkEnd(r io.Reader) error {
	rest, err := io.ReadAll(io.LimitReader(r, maxPadding+1))
	if err != nil {
		return err
	}
	if len(rest) > maxPadding || strings.Trim(string(rest), "\x00") != "" {
		return errors.New("there is something after its end")
	}
	return nil
}

func readSums(r io.Reader) (map[string]string, error) {
	text, err := io.ReadAll(r)
	sums := map[string]string{}
	for line := range strings.Lines(string(text)) {
		if words := strings.Fields(line); len(words) == 2 {
			sums[strings.TrimPrefix(words[1], "*")] = words[0]
		}
	}
	return sums, err
}
