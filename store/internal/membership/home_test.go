package membership

import (
	"os"
	"strings"
	"testing"
	"time"

	"berth"
	"berth/internal/testkit/testutil"
	"berth/store/internal/storedir"
	"berth/store/member"
)

func TestHomeChooser(t *testing.T) {
	recovered := strings.NewReplacer("R", "A.1.abcd")
	// A step is "SERVERS>CHOICE". A letter is a server of that cluster, failed if in lower case;
	// "-" has no cluster ID, and R was recovered from A. Steps are 40 s apart.
	for name, steps := range map[string]string{
		"stays with its own":           "A>A ABB>A",
		"a new one takes the largest":  "ABB>B",
		"its server joins the other":   "A>A AB>A -B> BB>B",
		"its cluster is rebuilt":       "A>A AB>A aB>B B>B",
		"returns to its own":           "A>A aB>B AB>A",
		"never takes a rival":          "A>A AB>A AB>A aB>A aB>A B>B",
		"follows a recovery":           "AAA>A aaR>R AAR>R AAr>R",
		"a new one takes the recovery": "AAR>R",
		"the old half is seen first":   "A>A AA>A AAR>R",
		"the recovery is given up":     "AAA>A aaR>R AA->A",
		"a stray beside old servers":   "--B> AAB>A",
	} {
		h := homeChooser{seen: map[string]time.Time{}, rivals: map[string]bool{}}
		for i, step := range strings.Fields(steps) {
			letters, want, _ := strings.Cut(step, ">")
			var servers []member.Server
			for _, letter := range strings.Split(letters, "") {
				srv := member.Server{Cluster: strings.Trim(strings.ToUpper(letter), "-"), Status: berth.MemberAlive}
				if letter != strings.ToUpper(letter) {
					srv.Status = berth.MemberFailed
				}
				srv.Cluster = recovered.Replace(srv.Cluster)
				servers = append(servers, srv)
			}
			if got := h.choose(servers, time.Unix(int64(40*i), 0)); got != recovered.Replace(want) {
				t.Errorf("%s, step %s: got %q", name, step, got)
			}
		}
	}
}

func TestHomeChooser_StoredClusterAppearsSecond(t *testing.T) {
	a := member.Server{Cluster: "A", Status: berth.MemberAlive}
	b := member.Server{Cluster: "B", Status: berth.MemberAlive}
	for delay, want := range map[time.Duration]string{time.Millisecond: "A", time.Minute: "B"} {
		h := homeChooser{own: "A", expected: "A", seen: map[string]time.Time{}, rivals: map[string]bool{}}
		start := time.Unix(0, 0)
		joined := start.Add(time.Hour)
		h.choose(nil, start)
		h.choose([]member.Server{b}, joined)
		testutil.Equal(t, h.choose([]member.Server{a, b}, joined.Add(delay)), want)
		testutil.Equal(t, h.own, want)
	}
}

func TestHome_StoredFormat(t *testing.T) {
	for text, want := range map[string]string{"berth-cluster 1 ABC\n": "ABC", "berth-cluster 2 ABC\n": ""} {
		c := &Directory{cfg: Config{DataDir: storedir.Dir{Path: t.TempDir()}, Logger: testutil.Logger(t)}}
		testutil.NoError(t, os.WriteFile(c.cfg.DataDir.Join("cluster-id"), []byte(text), 0o644))
		c.LoadHome()
		testutil.Equal(t, c.Home.ID(), want)
	}
}
