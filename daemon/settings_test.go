package daemon

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"berth/daemon/options"
	"berth/httpapi"
	"berth/internal/config"
	"berth/internal/testkit/testutil"
)

// loaded is the configuration of an agent with a bit of text.
func loaded(t *testing.T, text string) *options.Config {
	t.Helper()
	c, err := options.Load(options.Sources{Dev: true, Sources: config.Sources{Inline: []string{text}}})
	testutil.NoError(t, err)
	return c
}

func TestSettings_HTTPAndDNS(t *testing.T) {
	dir := t.TempDir()
	testutil.NoError(t, os.WriteFile(filepath.Join(dir, "index.html"), []byte("my own page"), 0o600))
	c := loaded(t, "limits: {http_max_conns: 7, http_max_conns_per_client: 0, https_handshake_timeout: 3s}\ndns_config: {max_stale: 1m}\nui_config: {dir: "+dir+"}")
	h := httpConfig(c, slog.Default(), "id")
	testutil.Equal(t, []any{h.Limits.MaxConns, h.Limits.MaxConnsPerClient, h.Limits.HandshakeTimeout}, []any{7, 0, 3 * time.Second})
	rec := httptest.NewRecorder()
	h.UI.ServeHTTP(rec, httptest.NewRequest("GET", "/ui/", nil))
	testutil.Equal(t, rec.Body.String(), "my own page")
	testutil.Equal(t, dnsConfig(c, slog.Default()).Zone.MaxStale, time.Minute)
	c = loaded(t, "node_name: n7\ndomain: corp.example\nalt_domain: alt.example\nhttp_config: {allowed_hosts: [proxy.example]}\n"+
		"dns_config: {local_zones: [lan], upstreams: [{domain: here.example}, {domain: away.example, servers: [10.0.0.2]}]}")
	names := httpConfig(c, slog.Default(), "id").AllowedHosts
	for name, want := range map[string]bool{"proxy.example": true, "n7": true, "*.corp.example": true, "*.alt.example": true, "*.lan": true, "*.here.example": true, "*.away.example": false, "*.": false} {
		testutil.Equal(t, slices.Contains(names, name), want)
	}
}

func TestSettings_AMissingUIDirectory(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "dist")
	var log strings.Builder
	ui := httpConfig(loaded(t, "ui_dir: "+dir), slog.New(slog.NewTextHandler(&log, nil)), "id").UI
	page := func(ui http.Handler) string {
		rec := httptest.NewRecorder()
		ui.ServeHTTP(rec, httptest.NewRequest("GET", "/ui/", nil))
		return rec.Body.String()
	}
	testutil.Equal(t, page(ui), page(httpapi.UI()))
	testutil.Equal(t, strings.Count(log.String(), "level=WARN"), 1)

	testutil.NoError(t, os.Mkdir(dir, 0o700))
	testutil.NoError(t, os.WriteFile(filepath.Join(dir, "index.html"), []byte("my own page"), 0o600))
	testutil.Equal(t, page(ui), "my own page")
	log.Reset()
	httpConfig(loaded(t, "ui_dir: "+dir), slog.New(slog.NewTextHandler(&log, nil)), "id")
	testutil.Equal(t, log.String(), "")
}
