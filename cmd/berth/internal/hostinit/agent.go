package hostinit

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"berth/cmd/berth/internal/hostinit/internal/conffile"
	"berth/cmd/berth/internal/hostinit/internal/datamove"
	"berth/daemon/options"
	"berth/internal/config/newinstall"
	"berth/internal/datadir"
	"berth/internal/host/filewatch"
	"berth/internal/join/enroll"
	"berth/internal/join/jointoken"
	"berth/internal/join/recovery"
	"berth/internal/text/textfile"
	"berth/store"
)

// enrolled reports whether an agent has enrolled itself with this data directory.
func enrolled(dataDir string) bool {
	return exists(filepath.Join(settingsDir(dataDir), FileName))
}

func settingsDir(dataDir string) string {
	return filepath.Join(datadir.Current(dataDir), enroll.SettingsDir)
}

// everyStart marks the file of an agent that has enrolled itself with 0.5.0 or later. Outside the image, an older agent
// read that file only when it had a token, and may have run with other settings since.
const everyStart = "# While this line is here, the agent also reads this directory without a join token.\n"

// AddSavedSettings is Agent for a start outside the image and without a token. It does nothing once `berth init` has set
// the agent up.
func AddSavedSettings(src *options.Sources) {
	rereadable := *src
	rereadable.Files = slices.DeleteFunc(slices.Clone(src.Files), filewatch.IsStream)
	cfg, err := rereadable.Validate()
	if err != nil || cfg.Dev || cfg.Store.SetUpByInit { // the agent reports the error
		return
	}
	dir := settingsDir(cfg.Node.DataDir)
	if text, err := textfile.Read(filepath.Join(dir, FileName)); err == nil && strings.Contains(string(text), everyStart) {
		addSettings(src, dir)
	}
}

// addSettings keeps the order of ConfigDir: the defaults come first, and the cluster's settings after all other files.
func addSettings(src *options.Sources, dir string) {
	if defaults := filepath.Join(dir, newinstall.FileName); exists(defaults) {
		src.Files = slices.Insert(slices.Clone(src.Files), 0, defaults)
	}
	src.Last = append(src.Last, filepath.Join(dir, FileName))
}

// Tokens reads the join tokens that the user has given, of which there is at least one.
type Tokens func() ([]jointoken.Token, error)

// Agent prepares the start of an agent that enrols itself, and adds the resulting files to its
// sources. token is nil if none was given, and is only needed at the first start.
func Agent(ctx context.Context, src *options.Sources, token Tokens, out io.Writer) error {
	cfg, err := src.Validate()
	switch {
	case err != nil:
		return nil // the agent reports it
	case cfg.Dev && token != nil:
		return errors.New("-dev keeps nothing and joins no cluster: " +
			"give a command without -dev, or no join token")
	case cfg.Dev, token == nil && !enrolled(cfg.Node.DataDir):
		return nil
	}
	h := &host{Options: Options{Out: out, machine: thisMachine}, settings: settings{sources: *src, inData: true}}
	if err := h.readConfig(); err != nil {
		return err
	}
	if !slices.Contains(h.set, "data_dir") {
		return errors.New("a join token needs a data directory: set data_dir")
	}
	if token != nil {
		j := &joiner{host: h, server: cfg.Store.Server}
		if err := j.useToken(ctx, token); err != nil {
			return err
		}
	}
	addSettings(src, h.confDir)
	return nil
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// useToken fails only for an agent that has never joined. Any other starts, because it also forwards DNS.
func (j *joiner) useToken(ctx context.Context, token Tokens) error {
	switch {
	case j.host.file == "":
		if err := j.enrollAgent(ctx, token); err != nil {
			return fmt.Errorf("join the cluster: %w", err)
		}
	case j.host.lostCredentials(), j.server && j.host.certifiedAsClient():
		if err := j.enrollAgent(ctx, token); err != nil {
			j.host.say("Warning: this agent needs a new certificate, and has got none: %v", err)
		}
	default:
		if err := j.followToken(ctx, token); err != nil {
			j.host.say("Warning: the join token is of another cluster than the one that this agent has joined, and is ignored: %v", err)
		}
	}
	return nil
}

func (j *joiner) enrollAgent(ctx context.Context, token Tokens) error {
	tokens, err := token()
	if err != nil {
		return err
	}
	if datamove.InUse(j.host.dataDir) {
		return datamove.ErrInUse
	}
	if err := j.host.readState(ctx); err != nil {
		return err
	}
	if j.server && j.host.cfg.Store.BootstrapExpect == 1 {
		j.datacenter, _ = j.host.cfg.UserSetting("datacenter")
	}
	t := j.chooseToken(ctx, tokens)
	c, routed, err := enroll.Enroll(ctx, t, j.request())
	if err != nil {
		return err
	}
	p, err := j.planMembership(t, c)
	if err != nil {
		return err
	}
	p.file = j.enrolledFile(p) + conffile.Text(clusterComment(t))
	if err = j.planSettings(ctx, p, t, c, routed); err == nil {
		_, err = j.host.carryOut(ctx, p)
		_ = j.host.exporter().Finish(ctx) // it has warned, and the agent starts all the same
	}
	return err
}

// enrolledFile is the file of init without the cluster's settings.
func (j *joiner) enrolledFile(p *plan) conffile.Text {
	expect := 0
	if p.federation != nil {
		expect = 1
	}
	if !j.host.inData { // where `berth init` works too
		return j.host.withRole(j.host.file, j.server, expect)
	}
	// The role stays with the command line, so that the next start may change it.
	f := conffile.Text(conffile.Header + everyStart)
	if expect == 0 {
		f = f.With("bootstrap_expect", 0)
	}
	return j.host.withBackups(f, j.server)
}

func clusterComment(t jointoken.Token) string { return fmt.Sprintf("# Cluster %q\n", t.Cluster) }

// followToken moves the agent to the token's cluster if it has lost its own. An error says why it stays.
func (j *joiner) followToken(ctx context.Context, token Tokens) error {
	tokens, err := token()
	if err != nil || strings.Contains(string(j.host.file), clusterComment(tokens[0])) || datamove.InUse(j.host.dataDir) {
		return nil
	}
	if err := j.host.readState(ctx); err != nil {
		return err
	}
	if j.host.status.Cluster == tokens[0].Cluster { // it has joined by `berth init`
		return nil
	}
	if !j.host.hasLeft() && j.mayHaveCluster(ctx) {
		return errors.New("to move the agent, run `berth leave` and restart it")
	}
	return j.enrollAgent(ctx, token)
}

// mayHaveCluster is false if no server of this host's cluster responds. Only a host with a certificate can ask them.
func (j *joiner) mayHaveCluster(ctx context.Context) bool {
	cfg, err := j.host.load(j.host.file)
	if err != nil || j.host.credentials == nil {
		return true
	}
	survey, _, err := store.Visit(ctx, cfg.Store, j.host.credentials, nil)
	return err != nil || slices.ContainsFunc(survey.Servers, func(s recovery.Server) bool { return s.State >= recovery.HasData })
}
