package hostinit

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"berth"
	"berth/internal/datadir"
	"berth/internal/join/enroll"
	"berth/internal/join/recovery"
	"berth/internal/problems"
	"berth/internal/testkit/testutil"
)

// scenario is a state of the hosts a and b, and the command that then runs on a.
type scenario struct {
	prepare  func(a, b *simHost) command // the agents that it leaves running are started for each run
	keys     []string                    // in the cluster afterwards
	exported string                      // a key that only the former data of a has
	discards bool                        // the command keeps the former cluster's identity only beside its log
	byAgent  bool                        // the agent does the job, so the command undoes nothing
}

// pair makes b a member of a's cluster or, with first == b, the reverse.
func pair(first, second *simHost, servers bool) {
	first.install().up().must(initFirst)
	second.install().up().must(initJoin(first.joinToken(), servers))
	first.put("old")
}

var scenarios = map[string]scenario{
	"init of the package's server": {keys: []string{"old"}, prepare: func(a, _ *simHost) command {
		a.install().up().put("old")
		return initFirst
	}},
	"init of a new host": {prepare: func(a, _ *simHost) command {
		a.install()
		return initFirst
	}},
	"join of a server with its own cluster": {discards: true, keys: []string{"old"}, prepare: func(a, b *simHost) command {
		a.install().up().must(initFirst)
		b.install().up().must(initFirst)
		b.put("old")
		return initJoin(b.joinToken(), false)
	}},
	"join of a server from the other side of a fork": {keys: []string{"old"}, exported: "mine", prepare: func(a, b *simHost) command {
		a.install().up().must(initFirst)
		a.put("old")
		a.writeToken(berth.ACLCreate)
		backup := a.saveBackup()
		a.put("mine")
		a.writeToken(berth.ACLDelete)
		a.stop()
		b.install().up().must(recoverFrom(backup))
		a.up()
		return initJoin(b.joinToken(), true)
	}},
	"recover of a server": {byAgent: true, keys: []string{"old"}, prepare: func(a, b *simHost) command {
		pair(a, b, true)
		b.stop()
		return recoverFrom("")
	}},
	"recover of a server with a backup": {keys: []string{"old"}, exported: "mine", prepare: func(a, _ *simHost) command {
		a.install().up().must(initFirst)
		a.put("old")
		backup := a.saveBackup()
		a.put("mine")
		a.stop()
		return recoverFrom(backup)
	}},
	"recover of the package's server with a backup": {discards: true, keys: []string{"old"}, prepare: func(a, b *simHost) command {
		a.install().up()
		b.install().up().must(initFirst)
		b.put("old")
		backup := b.saveBackup()
		b.stop()
		return recoverFrom(backup)
	}},
	"recover of a client": {prepare: func(a, b *simHost) command {
		pair(b, a, false)
		b.stop()
		return recoverFrom("")
	}},
	"recover of a client with a backup": {keys: []string{"old"}, prepare: func(a, b *simHost) command {
		pair(b, a, false)
		backup := b.saveBackup()
		b.stop()
		return recoverFrom(backup)
	}},
}

// TestEachStep has each fault happen at each step that an undisturbed run takes.
func TestEachStep(t *testing.T) {
	t.Parallel()
	faults := []fault{powerLoss, failure, ctrlC, kill}
	if testing.Short() {
		faults = faults[:1]
	}
	for name, s := range scenarios {
		for _, f := range faults {
			t.Run(name+"/"+string(f), func(t *testing.T) {
				t.Parallel()
				b := newBench(t, s)
				for _, at := range b.steps {
					if b.matters(f, at) {
						t.Run(at.String(), func(t *testing.T) { b.try(t, map[step]fault{at: f}) })
					}
				}
			})
		}
	}
}

// TestEachStep_OfTheUndo has the power fail while a run takes its changes back after Ctrl-C. DESIGN.md says what is
// promised then.
func TestEachStep_OfTheUndo(t *testing.T) {
	testutil.Long(t)
	t.Parallel()
	for name, s := range scenarios {
		if s.byAgent {
			continue
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b := newBench(t, s)
			i := slices.IndexFunc(b.steps, func(s step) bool { return strings.HasPrefix(s.name, "systemctl restart") })
			b.inUndo = true
			restart := b.steps[i]
			b.from(t, func(a *simHost) { b.steps = a.run(b.command, map[step]fault{restart: ctrlC}).steps })
			undo := slices.IndexFunc(b.steps, func(s step) bool { return s.name == "print Undoing the changes" })
			for _, at := range b.steps[undo:] {
				if at.kind == change {
					t.Run(at.String(), func(t *testing.T) { b.try(t, map[step]fault{restart: ctrlC, at: powerLoss}) })
				}
			}
		})
	}
}

// matters is false for a step at which a fault cannot happen, or has the same effect as at another step. Output cannot
// fail, and ignores Ctrl-C. A boot finds the same disk after each step that follows one change.
func (b *bench) matters(f fault, at step) bool {
	firstAfterChange := at == b.steps[slices.IndexFunc(b.steps, func(s step) bool { return s.after == at.after })]
	switch f {
	case failure:
		return at.kind == change || at.kind == request && !at.again
	case ctrlC:
		return at.kind != output
	case kill:
		return firstAfterChange || at.kind != output && !at.again
	}
	return firstAfterChange
}

// witness marks the directory with the former log, whose own files change while an agent runs.
const witness = "raft/witness"

// bench runs a scenario's command many times from the same state.
type bench struct {
	scenario
	site    site
	command command
	disk    map[string]file
	running [2]bool
	inUndo  bool // the runs end while they undo their changes

	tried  int    // runs with faults
	missed []step // to which such a run has not come

	// These are of an undisturbed run.
	steps        []step
	role, config string
	kept         []string
}

func newBench(t *testing.T, s scenario) *bench {
	b := &bench{scenario: s, site: newSite(t)}
	b.site.simulate(t, func(first, second *simHost) {
		b.command = s.prepare(first, second)
		for i, h := range []*simHost{first, second} {
			a, _ := h.current()
			b.running[i] = a != nil
			h.stop()
		}
		if exists(filepath.Join(first.dataDir(), datadir.Raft.Name)) {
			first.write("data/"+witness, "former")
		}
		if exists(first.dataDir()) {
			first.write("data/"+datadir.ServiceJournal.Name, "The host's services never move.")
		}
		b.disk = readDisk(t, b.site.dir)
	})
	b.from(t, func(a *simHost) {
		original := a.lasting()
		r := a.must(b.command)
		b.steps, b.role, b.config, b.kept = r.steps, a.role(), a.config(), a.kept(original, r.out.String())
		b.checkData(a, r.out.String())
		for _, name := range []string{witness, datadir.ServiceJournal.Name} {
			if _, had := original[name]; had && !slices.Contains(b.kept, name) {
				t.Errorf("%s is gone after\n%s", name, &r.out)
			}
		}
	})
	if t.Failed() {
		t.FailNow()
	}
	t.Cleanup(func() { // which files an agent has written when it is stopped varies, and so do the steps that remove them
		if len(b.missed) > 1+b.tried/2 {
			t.Errorf("of %d runs, too many have not come to their step: %v", b.tried, b.missed)
		}
	})
	return b
}

// from gives f the host a as the scenario has left it.
func (b *bench) from(t *testing.T, f func(a *simHost)) {
	writeDisk(t, b.site.dir, b.disk)
	b.site.simulate(t, func(first, second *simHost) {
		time.Sleep(5 * time.Minute) // the files must not be from the future
		if b.running[1] {
			second.up()
		}
		if b.running[0] {
			testutil.NoError(first.t, first.start())
			first.await(func(enroll.Status) bool { return true })
		}
		f(first)
	})
}

// try runs the command with faults. Unless it has succeeded all the same, it must be honest about what it has left, and
// a second run must finish its job.
func (b *bench) try(t *testing.T, faults map[step]fault) {
	b.from(t, func(a *simHost) {
		t := a.t
		original, config, asides := a.lasting(), readDisk(t, a.confDir()), a.asides()
		formerConfig := a.config()
		r := a.run(b.command, faults)
		told := r.out.String()
		defer func() {
			if t.Failed() {
				t.Logf("the output:\n%s", told)
			}
		}()
		b.tried++
		for s := range faults {
			if !s.again && s.kind <= request && !slices.Contains(r.steps, s) {
				b.missed = append(b.missed, s)
			}
		}
		if r.err != nil && !r.dead && !admitsChanges.MatchString(told) {
			testutil.Equal(t, readDisk(t, a.confDir()), config)
			testutil.Equal(t, a.lasting(), original)
			testutil.Equal(t, a.asides(), asides)
			if r.struck.kind == change || r.struck.after == start { // the runs with a fault at a later request go on
				return
			}
		}
		if next := b.remedy(a, r); next != nil {
			again := a.run(next, nil)
			told += "--- the second run:\n" + again.out.String()
			if errors.Is(again.err, recovery.ErrHasLeader) && !b.running[0] { // the boot has started a server that was only stopped
				testutil.Equal(t, a.config(), formerConfig)
				testutil.Equal(t, a.lasting(), original)
				a.checkExports()
				testutil.Equal(t, slices.Contains(a.keys(), b.exported), true)
				return
			}
			if b.inUndo && errors.Is(again.err, recovery.ErrNoData) { // a client has none of its files in place
				testutil.Equal(t, a.kept(original, told), slices.Sorted(maps.Keys(original)))
				return
			}
			testutil.NoError(t, again.err)
			if strings.Contains(again.out.String(), "another cluster") {
				t.Error("the second run speaks of another cluster")
			}
			// The output of the first run may have gone with its terminal.
			if last := again.out.String(); strings.Contains(last, "former files are in") {
				testutil.Equal(t, a.kept(original, last), a.kept(original, told))
			}
		} else if faults[r.struck] == failure && strings.HasPrefix(r.struck.name, "remove ") { // the file stays, and does no harm
			testutil.NoError(t, os.RemoveAll(filepath.Join(a.root, r.struckPath)))
		}
		testutil.Equal(t, a.role(), b.role)
		if !b.inUndo {
			testutil.Equal(t, a.config(), b.config)
		}
		kept := a.kept(original, told)
		for _, name := range b.kept {
			if !slices.Contains(kept, name) && (!b.discards || strings.Contains(name, "/")) {
				t.Errorf("the former %s is neither in place, nor in a directory that the output names", name)
			}
		}
		b.checkData(a, told)
	})
}

// remedy returns what the user runs after r, or nil.
func (b *bench) remedy(a *simHost, r *simRun) command {
	switch {
	case r.err != nil, r.dead, strings.Contains(r.out.String(), "servers have not confirmed"):
		return b.command
	case strings.Contains(r.out.String(), problems.ExportRemedy), strings.Contains(r.out.String(), "`berth init -join TOKEN` here again"):
		return initJoin(a.joinToken(), true)
	}
	return nil
}

// admitsChanges matches the errors after which a host need not be as before.
var admitsChanges = regexp.MustCompile(`Not all changes could be undone|run this command again`)

func (b *bench) checkData(a *simHost, told string) {
	testutil.Equal(a.t, fmt.Sprint(a.keys()), fmt.Sprint(b.keys))
	if agent := a.await(works); agent.status().Server {
		testutil.Eventually(a.t, time.Minute, 100*time.Millisecond, func() error { // a follower applies the deletion later
			token, _, err := agent.ACLToken(a.t.Context(), revokedAccessor, berth.QueryOptions{})
			if token != nil {
				return errors.New("a revoked token is back")
			}
			return err
		})
	}
	found := b.exported == ""
	for _, dir := range a.asides() {
		keys, _ := os.ReadFile(filepath.Join(dir, recovery.AllKeysFile)) // it has no export
		found = found || strings.Contains(string(keys), `"`+b.exported+`"`) && strings.Contains(told, filepath.Join(dir, recovery.AllKeysFile))
	}
	if a.checkExports(); !found {
		a.t.Errorf("the output names no export with the key %q", b.exported)
	}
}

// checkExports finds what `berth doctor` would report.
func (h *simHost) checkExports() {
	for _, dir := range h.asides() {
		if exists(filepath.Join(dir, recovery.PendingFile)) {
			h.t.Errorf("the export of %s is still pending", dir)
		}
	}
}

// asides returns the directories with former files.
func (h *simHost) asides() []string {
	dirs, _ := filepath.Glob(filepath.Join(h.dataDir(), "before-*")) // the pattern is valid
	return dirs
}

// lasting returns the files of the data directory that an agent does not rewrite while it runs.
func (h *simHost) lasting() map[string]string {
	files := map[string]string{}
	for _, name := range []string{
		witness, datadir.ServiceJournal.Name, datadir.NodeID.Name, datadir.ClusterID.Name, datadir.Certified.Name,
		datadir.NewCluster.Name, datadir.Recovery.Name, datadir.Recovering.Name, datadir.RecoveryBegun.Name,
	} {
		if content, err := os.ReadFile(filepath.Join(h.dataDir(), name)); err == nil {
			files[name] = string(content)
		}
	}
	if key := privateKey(h.dataDir()); key != "" {
		files[datadir.Credentials.Name] = key
	}
	return files
}

// privateKey is the part of the credentials that does not follow the roster.
func privateKey(dir string) string {
	var credentials struct{ Key json.RawMessage }
	text, _ := os.ReadFile(datadir.Credentials.In(dir).Path) // none: no key
	_ = json.Unmarshal(text, &credentials)
	return string(credentials.Key)
}

// kept names those of some lasting files that are in place, or in a directory that the user was told of.
func (h *simHost) kept(files map[string]string, told string) (names []string) {
	dirs := slices.DeleteFunc(h.asides(), func(dir string) bool { return !strings.Contains(told, dir) })
	for name, want := range files {
		has := func(dir string) bool {
			content, err := os.ReadFile(filepath.Join(dir, name))
			return err == nil && (string(content) == want || name == datadir.Credentials.Name && privateKey(dir) == want)
		}
		if has(h.dataDir()) || slices.ContainsFunc(dirs, has) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// role waits until the agent works, and describes its place in the cluster.
func (h *simHost) role() string {
	s := h.await(func(s enroll.Status) bool { return works(s) && s.RootCLI && s.Voter == s.Server }).status()
	return fmt.Sprintf("server %v, peers %d, ACLs %s, encrypted %v, removed %v, certificate %v",
		s.Server, s.Peers, s.ACLMode, s.Encrypted, s.Removed, privateKey(h.dataDir()) != "")
}

// config returns each byte of the configuration directory.
func (h *simHost) config() string {
	var b strings.Builder
	config := readDisk(h.t, h.confDir())
	for _, name := range slices.Sorted(maps.Keys(config)) {
		fmt.Fprintf(&b, "%s %v %q\n", name, config[name].mode, config[name].content)
	}
	// A repeated join lists the servers anew, of which this host may be one by then.
	return strings.ReplaceAll(b.String(), `\"`+h.ip+`:8301\",`, "")
}

// TestEachStep_SeesEveryChange finds a change of a file that bypasses hostfs, and would thus be no step.
func TestEachStep_SeesEveryChange(t *testing.T) {
	bypass := regexp.MustCompile(`\b(os\.(Create|Link|Mkdir|OpenFile|OpenRoot|Remove|Rename|Symlink|Truncate|WriteFile)|` +
		`root\.(Create|Link|Mkdir\b|OpenFile|Root|Symlink|WriteFile)|disk\.(Commit|Replace))\w*`)
	own, _ := filepath.Glob("*.go") // the patterns are valid
	below, _ := filepath.Glob("internal/*/*.go")
	var found []string
	for _, name := range slices.Concat(own, below) {
		if !strings.HasSuffix(name, "_test.go") && !strings.HasPrefix(name, "internal/hostfs/") {
			text, err := os.ReadFile(name)
			testutil.NoError(t, err)
			found = append(found, bypass.FindAllString(string(text), -1)...)
		}
	}
	testutil.Equal(t, found, []string{"os.MkdirTemp", "os.WriteFile"}) // copyReport writes outside the host's directories
}
