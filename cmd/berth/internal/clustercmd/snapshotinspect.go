package clustercmd

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"berth/cmd/berth/internal/cli"
	"berth/internal/dropin/consulsnap"
	"berth/store/archive"
	"berth/store/fsm"
)

type snapshotInspect struct {
	kvDetails bool
	kvDepth   int
	kvFilter  string
}

func (c *snapshotInspect) Flags(f *cli.FlagSet) {
	f.Formats()
	f.BoolVar(&c.kvDetails, "kvdetails", false, "also count the keys by prefix")
	f.IntVar(&c.kvDepth, "kvdepth", 2, "with -kvdetails: path segments per prefix")
	f.StringVar(&c.kvFilter, "kvfilter", "", "with -kvdetails: only keys with this prefix")
}

// snapshotStat has the number and size of all rows of one kind, or of all keys below one prefix.
type snapshotStat struct {
	Name  string
	Sum   int // bytes
	Count int
}

// snapshotStats is the output of `snapshot inspect -format json`.
type snapshotStats struct {
	Meta        *archive.Meta
	Time        time.Time `json:",omitzero"`
	Stats       []snapshotStat
	StatsKV     []snapshotStat `json:",omitempty"`
	TotalSize   int
	TotalSizeKV int                `json:",omitempty"`
	Consul      *consulsnap.Report `json:",omitempty"`
}

func (c *snapshotInspect) Run(e *cli.Env, args []string) int {
	if len(args) != 1 {
		return e.Errorf("Error: snapshot inspect needs one FILE")
	}
	file := &snapshotFile{name: args[0]}
	out, foreign, err := c.read(file)
	if err != nil {
		return e.Errorf("Error: %v", err)
	}
	if foreign != nil {
		e.Errorf("Warning: the content cannot be listed: %v", foreign)
	}
	e.Result(out)
	cli.WriteTable(e.Stdout, [][]string{
		{"ID", out.Meta.ID}, {"Size", fmt.Sprint(out.Meta.Size)}, {"Index", fmt.Sprint(out.Meta.Index)},
		{"Term", fmt.Sprint(out.Meta.Term)}, {"Version", fmt.Sprint(out.Meta.Version)}, {"Checksum", "verified"},
	})
	out.printOrigin(e)
	if foreign == nil {
		statsTable(e, "Type", out.Stats, out.TotalSize)
	}
	if c.kvDetails {
		statsTable(e, "Key Name", out.StatsKV, out.TotalSizeKV)
	}
	consulReport(e, "Left out when berth restores this snapshot of Consul:", out.Consul)
	switch err := checkRestorable(file); {
	case err == nil:
	case out.Consul != nil: // it may be good for Consul
		e.Errorf("Warning: %v", err)
	default:
		return e.Errorf("Error: %v", err)
	}
	return 0
}

func (s *snapshotStats) printOrigin(e *cli.Env) {
	const unknown = "unknown"
	saved := unknown
	if !s.Time.IsZero() {
		saved = s.Time.Format(time.RFC3339)
	}
	e.Printf("")
	cli.WriteTable(e.Stdout, [][]string{
		{"Datacenter", cmp.Or(s.Meta.Datacenter, unknown)}, {"Cluster", cmp.Or(s.Meta.Cluster, unknown)}, {"Time", saved},
	})
}

// read counts the rows of a snapshot file. foreign is the error when an unknown program has
// written them.
func (c *snapshotInspect) read(file *snapshotFile) (out *snapshotStats, foreign, err error) {
	kinds, keys := map[string]snapshotStat{}, map[string]snapshotStat{}
	out = new(snapshotStats)
	var datacenter string // of the nodes, for archives that name none
	out.Meta, err = readSnapshotState(file, func(r io.Reader, _ int64) (err error) {
		count := func(row fsm.Row) {
			datacenter = cmp.Or(datacenter, row.Datacenter)
			countRow(kinds, row.Kind, row.Size)
			out.TotalSize += row.Size
			if row.Key != "" && c.kvDetails && strings.HasPrefix(row.Key, c.kvFilter) {
				countRow(keys, c.firstParts(row.Key), row.Size)
				out.TotalSizeKV += row.Size
			}
		}
		in := bufio.NewReader(r)
		if consulsnap.Detect(in) {
			out.Consul, err = consulsnap.Inspect(in, func(r consulsnap.Record) { count(fsm.Row(r)) })
			return err
		}
		err = fsm.Inspect(in, count)
		if errors.Is(err, fsm.ErrBadSnapshot) {
			foreign, err = err, nil
		}
		return err
	})
	if err != nil {
		return nil, nil, err
	}
	out.Meta.Datacenter, out.Time = cmp.Or(out.Meta.Datacenter, datacenter), out.Meta.Time()
	out.Stats, out.StatsKV = bySize(kinds), bySize(keys)
	return out, foreign, nil
}

func (c *snapshotInspect) firstParts(key string) string {
	parts := strings.SplitN(key, "/", c.kvDepth+1)
	return strings.Join(parts[:min(len(parts), max(c.kvDepth, 1))], "/")
}

func countRow(stats map[string]snapshotStat, name string, size int) {
	s := stats[name]
	stats[name] = snapshotStat{Name: name, Sum: s.Sum + size, Count: s.Count + 1}
}

// bySize sorts by size, the largest first.
func bySize(stats map[string]snapshotStat) []snapshotStat {
	out := slices.AppendSeq([]snapshotStat{}, maps.Values(stats)) // JSON has [] for none
	slices.SortFunc(out, func(a, b snapshotStat) int {
		return cmp.Or(cmp.Compare(b.Sum, a.Sum), cmp.Compare(a.Name, b.Name))
	})
	return out
}

func statsTable(e *cli.Env, title string, stats []snapshotStat, total int) {
	rows := [][]string{{title, "Count", "Size"}, {"----", "----", "----"}}
	for _, s := range stats {
		rows = append(rows, []string{s.Name, fmt.Sprint(s.Count), byteSize(s.Sum)})
	}
	rows = append(rows, []string{"----", "----", "----"}, []string{"Total", "", byteSize(total)})
	e.Printf("")
	e.Table(rows)
}

// byteSize formats a number of bytes, such as 17B, 1.2KB or 3.4MB.
func byteSize(n int) string {
	if n < 1024 {
		return fmt.Sprintf("%dB", n)
	}
	v, unit := float64(n)/1024, 0
	for v >= 1024 && unit < 3 {
		v, unit = v/1024, unit+1
	}
	return fmt.Sprintf("%.1f%cB", v, "KMGT"[unit])
}
