package consensus

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"log/slog"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"berth/internal/logs"
)

// libLogger is hclog.Logger over slog, for raft and its helpers. Their errors and warnings are about other servers and end by
// themselves, so they are logged one level lower.
type libLogger struct {
	log  *slog.Logger
	name string
	args []any

	outages *logs.Outages
}

func newLibLogger(l *slog.Logger, name string) hclog.Logger {
	outages := &logs.Outages{Patience: 10 * time.Second, Silence: 15 * time.Second} // a dial takes up to 10 s
	return &libLogger{log: l.With("lib", name), name: name, outages: outages}
}

func (l *libLogger) emit(level slog.Level, msg string, args ...any) {
	ctx := context.Background()
	if !l.log.Enabled(ctx, level) {
		return
	}
	out := make([]any, 0, len(args))
	for i, a := range args {
		switch v := a.(type) {
		case hclog.Format:
			a = fmt.Sprintf(fmt.Sprint(v[0]), v[1:]...)
		case string:
			if i%2 == 0 {
				a = strings.ReplaceAll(v, "-", "_")
			}
		}
		out = append(out, a)
	}
	l.log.Log(ctx, level, msg, out...)
}

// Log writes at a level given as data.
func (l *libLogger) Log(level hclog.Level, msg string, args ...any) {
	switch level {
	case hclog.Error, hclog.Warn:
		l.Error(msg, args...)
	case hclog.Info:
		l.Info(msg, args...)
	default:
		l.Debug(msg, args...)
	}
}

// Trace drops the message: it is below what slog has.
func (l *libLogger) Trace(string, ...any) {}

// Debug logs at debug level.
func (l *libLogger) Debug(msg string, args ...any) { l.emit(slog.LevelDebug, msg, args...) }

// Info logs at debug level too, because berth's own log lines have what an operator must know.
func (l *libLogger) Info(msg string, args ...any) { l.emit(slog.LevelDebug, msg, args...) }

// Warn logs at info level, and what the library repeats at debug level.
func (l *libLogger) Warn(msg string, args ...any) {
	l.emit(min(slog.LevelInfo, l.outages.Failed(msg, "", time.Now())), msg, args...)
}

// Error logs at warning level. If only a connection has ended, it logs at debug level; if this server is no longer the
// leader, at info level. A server that does not respond is an outage, as it may only restart.
func (l *libLogger) Error(msg string, args ...any) {
	level := slog.LevelWarn
	switch msg {
	case "failed to accept connection", "failed to decode incoming command", "failed to flush response",
		"failed to install snapshot": // "failed to send snapshot to" follows, with the same error
		level = slog.LevelDebug
	case "peer has newer term, stopping replication":
		level = slog.LevelInfo
	}
	if slices.ContainsFunc(args, closedHere) || slices.Contains(args, any(raft.ErrLogNotFound)) { // raft then sends a snapshot
		level = slog.LevelDebug
	}
	if peer := peerOf(args); peer != "" && level == slog.LevelWarn {
		level = l.outages.Failed(string(peer), "", time.Now()) // each cause means that it does not respond
	}
	l.emit(level, msg, args...)
}

// peerOf returns the address of the server that a line is about, or "".
func peerOf(args []any) raft.ServerAddress {
	for _, arg := range args {
		switch peer := arg.(type) {
		case raft.Server:
			return peer.Address
		case raft.ServerAddress:
			return peer
		}
	}
	return ""
}

// closedHere reports whether an argument is the error of a connection or a task that this side has ended.
func closedHere(arg any) bool {
	err, ok := arg.(error)
	return ok && (errors.Is(err, context.Canceled) || strings.Contains(err.Error(), net.ErrClosed.Error())) // codecs do not wrap
}

// IsTrace is false.
func (l *libLogger) IsTrace() bool { return false }

// IsDebug follows the logger's level.
func (l *libLogger) IsDebug() bool { return l.log.Enabled(context.Background(), slog.LevelDebug) }

// IsInfo follows the logger's level.
func (l *libLogger) IsInfo() bool { return l.log.Enabled(context.Background(), slog.LevelInfo) }

// IsWarn is true.
func (l *libLogger) IsWarn() bool { return true }

// IsError is true.
func (l *libLogger) IsError() bool { return true }

// ImpliedArgs are what With added.
func (l *libLogger) ImpliedArgs() []any { return l.args }

// With returns a logger that adds args to every line.
func (l *libLogger) With(args ...any) hclog.Logger {
	return &libLogger{log: l.log.With(args...), name: l.name, outages: l.outages, args: append(append([]any{}, l.args...), args...)}
}

// Name is the library part.
func (l *libLogger) Name() string { return l.name }

// Named returns the same logger: one name is enough.
func (l *libLogger) Named(string) hclog.Logger { return l }

// ResetNamed returns the same logger.
func (l *libLogger) ResetNamed(string) hclog.Logger { return l }

// SetLevel does nothing: the level is the slog handler's.
func (l *libLogger) SetLevel(hclog.Level) {}

// GetLevel follows the slog handler's level.
func (l *libLogger) GetLevel() hclog.Level {
	if l.IsDebug() {
		return hclog.Debug
	}
	return hclog.Info
}

// StandardLogger gives a std logger that writes here.
func (l *libLogger) StandardLogger(*hclog.StandardLoggerOptions) *log.Logger {
	return slog.NewLogLogger(l.log.Handler(), slog.LevelDebug)
}

// StandardWriter gives a writer that writes here.
func (l *libLogger) StandardWriter(o *hclog.StandardLoggerOptions) io.Writer {
	return l.StandardLogger(o).Writer()
}
