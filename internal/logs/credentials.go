package logs

import (
	"fmt"
	"log/slog"

	"berth/internal/text/redact"
)

// withoutCredentials hides the userinfo and queries of URLs. Libraries quote whole URLs in their errors, and the log
// goes into the archive of `berth debug`, so this is done here rather than at each call.
func withoutCredentials(r slog.Record) slog.Record {
	out := slog.NewRecord(r.Time, r.Level, redact.Text(r.Message), r.PC)
	for a := range r.Attrs {
		out.AddAttrs(redactAttr(a))
	}
	return out
}

func redactAll(attrs []slog.Attr) []slog.Attr {
	out := make([]slog.Attr, len(attrs))
	for i, a := range attrs {
		out[i] = redactAttr(a)
	}
	return out
}

// redactAttr keeps the type of a value that has nothing to hide, so that it stays the same in JSON.
func redactAttr(a slog.Attr) slog.Attr {
	var text string
	switch a.Value = a.Value.Resolve(); a.Value.Kind() {
	case slog.KindGroup:
		return slog.GroupAttrs(a.Key, redactAll(a.Value.Group())...)
	case slog.KindString:
		text = a.Value.String()
	case slog.KindAny:
		text = fmt.Sprint(a.Value.Any())
	}
	if shown := redact.Text(text); shown != text {
		return slog.String(a.Key, shown)
	}
	return a
}
