package consulsnap

import (
	"bufio"
	"bytes"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-msgpack/v2/codec"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/store/archive"
)

const header = "\x81\xa9LastIndex\x09"

func encode(t *testing.T, v any) string {
	var b []byte
	testutil.NoError(t, codec.NewEncoderBytes(&b, &codec.MsgpackHandle{WriteExt: true}).Encode(v))
	return string(b)
}

// mesh.snap has made-up data, saved by Consul 1.21.4 with a service mesh and a peer.
func TestRead_Recorded(t *testing.T) {
	file, err := os.ReadFile("testdata/mesh.snap")
	testutil.NoError(t, err)
	var s *Snapshot
	_, err = archive.Read(bytes.NewReader(file), func(r io.Reader, _ int64) (err error) {
		s, err = Read(r)
		return err
	})
	testutil.NoError(t, err)

	for _, want := range []string{
		`config entries: 2 ("service-defaults/web", "service-intentions/db")`,
		`gateways: 1 ("n1/web-sidecar-proxy")`, `auth methods: 1 ("ci")`, `"Ext/wide: port 70000`,
		"imported from peers: 2", "peering records: 3", `1 ("meshed")`, "with their locks: 1",
	} {
		says := func(f Finding) bool { return strings.Contains(f.String(), want) }
		if !slices.ContainsFunc(s.LeftOut, says) {
			t.Errorf("%s is not in %v", want, s.LeftOut)
		}
	}
	locked := map[string]bool{}
	for _, e := range s.Keys {
		locked[e.Key] = e.Session != ""
	}
	testutil.Equal(t, locked,
		map[string]bool{"big": false, "lock/kept": true, "lock/lost": false, "public/ä": false})
	testutil.Equal(t, s.Keys[0].Value, bytes.Repeat([]byte{0xff, 0}, 200000))
	testutil.Equal(t, s.Nodes[0].Checks[0].Definition.Interval.D(), 10*time.Second)
	testutil.Equal(t, s.Queries[0].Template.Regexp, "^geo-(.*)$")
	testutil.Equal(t, s.Roles[0].Grants.Templates,
		[]berth.ACLTemplate{{TemplateName: "builtin/node", Name: "n1"}})
	local := s.Tokens[slices.IndexFunc(s.Tokens, func(x *berth.ACLToken) bool { return x.Local })]
	testutil.Equal(t, time.Duration(local.Expires-local.Created), 23*time.Hour)
}

func TestRead_OtherEditions(t *testing.T) {
	type row = map[string]any
	s, err := Read(strings.NewReader(header +
		"\x00" + encode(t, row{"Node": "old"}) +
		"\x11" + encode(t, row{"AccessorID": "a", "Namespace": "team"}) +
		"\x11" + encode(t, row{"SecretID": "legacy"}) +
		"\x02" + encode(t, row{"Key": "k", "Namespace": "default"}) +
		"\x09\xc0" + "\x63\x80"))
	testutil.NoError(t, err)
	testutil.Equal(t, s.Nodes[0].Node.CreateIndex, uint64(9))
	testutil.Equal(t, []int{len(s.Tokens), len(s.Keys), len(s.LeftOut)}, []int{0, 1, 3})
}

func TestRead_Corrupt(t *testing.T) {
	for record, want := range map[string]string{
		"\x02":                     "ends too early",
		"\x02\xdf\xff\xff\xff\xff": "ends too early",
		"\x02\xdb\xff\xff\xff\xff": "claims to have",
		"\x00\xdb\x00\x50\x00\x00": "claims to have",
		"\x02\xc1":                 "not msgpack",

		"\x02\x81\xa1x" + strings.Repeat("\x91", 1000) + "\x00": "depth",
	} {
		_, err := Read(strings.NewReader(header + record))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.20q: got %v, want %s", record, err, want)
		}
	}
}

func TestFramer_AgreesWithTheEncoder(t *testing.T) {
	values := []any{nil, true, float32(1), 1.5, time.Unix(1, 0), time.Unix(1, 1), time.Unix(-1, 1)}
	for _, n := range []int{1, 20, 100, 200, 300, 70000} {
		pairs := map[int]bool{}
		for i := range n {
			pairs[i] = true
		}
		values = append(values, uint(n), -n, uint64(n)<<32, int64(-n)<<32,
			strings.Repeat("a", n), make([]byte, n), make([]int, n), pairs)
	}
	for _, v := range values {
		want := encode(t, v)
		f := framer{r: bufio.NewReader(strings.NewReader(want + "rest"))}
		got, err := f.next(1 << 20)
		testutil.NoError(t, err)
		testutil.Equal(t, string(got), want)
	}
}
