// Package logoutput opens the places that the agent's log goes to: the terminal, rotated files and syslog.
package logoutput

import (
	"fmt"
	"io"
	"log/syslog"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	"berth/daemon/options"
	"berth/internal/datadir/disk"
	"berth/internal/logs"
)

// Open opens all places that the log goes to. close ends them.
func Open(c options.Log, ui io.Writer) (l *logs.Log, closeAll func(), err error) {
	level, err := logs.ParseLevel(c.Level)
	if err != nil {
		return nil, nil, err
	}
	writers, closers := everywhere{ui}, []io.Closer{}
	closeAll = func() {
		for _, c := range closers {
			_ = c.Close()
		}
	}
	if c.File != "" {
		f, err := openLogFile(c)
		if err != nil {
			return nil, nil, err
		}
		writers, closers = append(writers, f), append(closers, f)
	}
	if c.Syslog {
		s, err := syslog.New(syslog.LOG_INFO|facility(c.SyslogFacility), "berth")
		if err != nil {
			closeAll()
			return nil, nil, fmt.Errorf("enable_syslog: %w", err)
		}
		writers, closers = append(writers, syslogWriter{s}), append(closers, s)
	}
	return logs.New(writers, level, c.JSON), closeAll, nil
}

// everywhere writes to all places. If one of them fails, the others still get the line.
type everywhere []io.Writer

func (e everywhere) Write(p []byte) (int, error) {
	for _, w := range e {
		_, _ = w.Write(p)
	}
	return len(p), nil
}

// logFile is a log that starts a new file by size and age, and keeps a number of old ones.
type logFile struct {
	cfg options.Log

	mu     sync.Mutex // guards all below
	f      *os.File   // nil: the disk was full
	size   int64
	opened time.Time
}

func openLogFile(c options.Log) (*logFile, error) {
	if st, err := os.Stat(c.File); err == nil && st.IsDir() || strings.HasSuffix(c.File, "/") {
		c.File = filepath.Join(c.File, "berth.log")
	}
	if disk.Special(c.File) {
		c.RotateBytes, c.RotateDuration = 0, 0 // a rotation would rename /dev/stdout
	}
	l := &logFile{cfg: c}
	if err := l.open(); err != nil && !disk.Full(err) {
		return nil, err
	}
	return l, nil
}

func (l *logFile) open() error {
	f, err := os.OpenFile(l.cfg.File, os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o640)
	if err != nil {
		return fmt.Errorf("log_file: %w", err)
	}
	st, err := f.Stat()
	if err != nil {
		f.Close()
		return fmt.Errorf("log_file: %w", err)
	}
	l.f, l.size, l.opened = f, st.Size(), time.Now()
	return nil
}

func (l *logFile) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	var err error
	if l.f == nil {
		err = l.open()
	} else if l.due(len(p)) {
		err = l.rotate()
	}
	if err != nil {
		return 0, err
	}
	n, err := l.f.Write(p)
	l.size += int64(n)
	return n, err
}

func (l *logFile) due(more int) bool {
	tooLarge := l.cfg.RotateBytes > 0 && l.size > 0 && l.size+int64(more) > int64(l.cfg.RotateBytes)
	tooOld := l.cfg.RotateDuration > 0 && time.Since(l.opened) > l.cfg.RotateDuration
	return tooLarge || tooOld
}

// rotate moves the file to <name>-<unix ns><ext> and opens a new one.
func (l *logFile) rotate() error {
	_ = l.f.Close()
	l.f = nil
	base, ext := l.parts()
	var last int64
	if old := l.rotated(); len(old) > 0 { // the names give the order, also after the clock was set back
		last, _ = strconv.ParseInt(strings.TrimSuffix(strings.TrimPrefix(old[len(old)-1], base+"-"), ext), 10, 64)
	}
	if err := os.Rename(l.cfg.File, fmt.Sprintf("%s-%019d%s", base, max(time.Now().UnixNano(), last+1), ext)); err != nil && !os.IsNotExist(err) {
		return fmt.Errorf("log_file: %w", err)
	}
	l.prune()
	return l.open()
}

func (l *logFile) parts() (base, ext string) {
	ext = filepath.Ext(l.cfg.File)
	return strings.TrimSuffix(l.cfg.File, ext), ext
}

// prune removes the oldest files beyond the number to keep: 0 keeps all, below 0 none.
func (l *logFile) prune() {
	if l.cfg.RotateMaxFiles == 0 {
		return
	}
	old := l.rotated()
	for len(old) > max(0, l.cfg.RotateMaxFiles) {
		_ = os.Remove(old[0])
		old = old[1:]
	}
}

// rotated lists the files that rotate has made, the oldest first. Others may have similar names, such as
// berth-audit.log, so only the 19 digits of a time in nanoseconds count.
func (l *logFile) rotated() (files []string) {
	dir, name := filepath.Split(l.cfg.File)
	_, ext := l.parts()
	own := regexp.MustCompile(`^-\d{19}$`)
	entries, _ := os.ReadDir(dir + ".") // what cannot be listed stays
	for _, e := range entries {
		rest, hasBase := strings.CutPrefix(e.Name(), strings.TrimSuffix(name, ext))
		if stamp, hasExt := strings.CutSuffix(rest, ext); hasBase && hasExt && own.MatchString(stamp) {
			files = append(files, dir+e.Name())
		}
	}
	return files
}

// Close closes the file.
func (l *logFile) Close() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.f == nil {
		return nil
	}
	return l.f.Close()
}
