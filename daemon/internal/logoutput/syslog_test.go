package logoutput

import (
	"log/slog"
	"log/syslog"
	"net"
	"testing"

	"berth/internal/logs"
	"berth/internal/testkit/testutil"
)

func TestSyslog_PriorityByLevel(t *testing.T) {
	server, err := net.ListenPacket("udp", "127.0.0.1:0")
	testutil.NoError(t, err)
	defer server.Close()
	w, err := syslog.Dial("udp", server.LocalAddr().String(), facility("local1"), "berth")
	testutil.NoError(t, err)
	defer w.Close()
	const trace = slog.LevelDebug - 4
	for _, asJSON := range []bool{false, true} {
		log := logs.New(syslogWriter{w}, trace, asJSON).Logger()
		for level, want := range map[slog.Level]string{
			trace: "<143>", slog.LevelDebug: "<142>", slog.LevelInfo: "<141>",
			slog.LevelWarn: "<140>", slog.LevelError: "<139>",
		} {
			log.Log(t.Context(), level, "level=ERROR")
			got := make([]byte, len(want))
			_, _, err := server.ReadFrom(got)
			testutil.NoError(t, err)
			testutil.Equal(t, string(got), want)
		}
	}
}
