package config_test

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"berth/internal/config"
	"berth/internal/testkit/testutil"
)

// part is what a package that has options looks like.
type part struct {
	Name    string        `key:"name" flag:"name" case:"lower" doc:"a name"`
	Pause   time.Duration `key:"pause" default:"5s" valid:">0" doc:"a time"`
	Keep    time.Duration `key:"keep" initial:"1h" doc:"0 has a meaning of its own"`
	NoCache bool          `key:"!cache" doc:"a switch that is on"`
	Mode    string        `key:"mode" default:"fast" valid:"fast slow" doc:"a word"`
	Size    uint          `default:"7"`
	hook    func()
}

type whole struct {
	Part part   `key:"part" title:"Part"`
	List []item `key:"items" doc:"stanzas"`
}

type item struct {
	Port int `key:"port" initial:"80" doc:"port"`
}

func TestComplete_FillsWhatIsZero(t *testing.T) {
	p := part{Pause: time.Second}
	testutil.NoError(t, config.Complete(&p))
	testutil.Equal(t, []any{p.Pause, p.Keep, p.NoCache, p.Mode, p.Size}, []any{time.Second, time.Duration(0), false, "fast", uint(7)})
	testutil.Equal(t, config.Complete(&part{Mode: "odd"}).Error(), `mode: "odd" is not one of fast, slow`)
	p = part{}
	testutil.NoError(t, config.Complete(&p, "{mode: slow}"))
	testutil.Equal(t, []any{p.Mode, p.Pause}, []any{"slow", 5 * time.Second})
	testutil.Equal(t, p.hook == nil, true)
}

func TestTable_Layers(t *testing.T) {
	table := config.NewTable(whole{}, []config.Alias{{Name: "pause", Of: "part.pause"}}, nil)
	file := filepath.Join(t.TempDir(), "c.yaml")
	testutil.NoError(t, os.WriteFile(file, []byte("part: {keep: 0, cache: no}\npause: 3s\nitems: [{port: 1}, {}]\n"), 0o600))
	var src config.Sources
	fs := flag.NewFlagSet("x", flag.ContinueOnError)
	src.FileFlags(fs)
	table.Flags(fs, &src, "flag")
	testutil.NoError(t, fs.Parse([]string{"-config-file", file, "-name", "ABC"}))
	src.Environ = []string{"BERTH_PART_NAME=x"}
	given, err := table.Read(src)
	testutil.NoError(t, err)
	var w whole
	testutil.Equal(t, given.Fill(&w, "part: {mode: slow, pause: 9s}"), []string(nil))
	testutil.Equal(t, w, whole{Part: part{Name: "abc", Pause: 3 * time.Second, NoCache: true, Mode: "slow"}, List: []item{{1}, {80}}})
	testutil.Equal(t, []bool{given.Has("part.pause"), given.Has("part.mode")}, []bool{true, false})
}

func TestRead_RefusesAFloodOfEmptyStanzas(t *testing.T) {
	text := "items: [" + strings.Repeat("{},", 500) + "]"
	_, err := config.NewTable(whole{}, nil, nil).Read(config.Sources{Inline: []string{text}})
	if err == nil || !strings.Contains(err.Error(), "500 of its items have no keys") {
		t.Error(err)
	}
}
