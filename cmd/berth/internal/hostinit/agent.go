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

	"berth/cmd/berth/internal/hostinit/newinstall"
	"berth/daemon/options"
	"berth/internal/datadir"
	"berth/internal/join/enroll"
	"berth/internal/join/jointoken"
)

// enrolled reports whether an agent has enrolled itself with this data directory.
func enrolled(dataDir string) bool {
	return exists(filepath.Join(datadir.Current(dataDir), enroll.SettingsDir, FileName))
}

// Agent prepares the start of an agent that enrols itself, and adds the resulting files to its
// sources. token is nil if none was given, and is only needed at the first start.
func Agent(ctx context.Context, src *options.Sources, token func() (jointoken.Token, error),
	out io.Writer) error {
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
	h := &host{Options: Options{Out: out, Server: cfg.Store.Server}, sources: *src}
	if err := h.readConfig(); err != nil {
		return err
	}
	if !slices.Contains(h.set, "data_dir") {
		return errors.New("a join token needs a data directory: set data_dir")
	}
	h.confDir = filepath.Join(h.dataDir, enroll.SettingsDir)
	if err := h.readFile(); err != nil {
		return err
	}
	if h.file == "" && token != nil {
		err = h.enrollAgent(ctx, token)
	} else if token != nil {
		h.enrollAgain(ctx, token)
	}
	if err != nil {
		return fmt.Errorf("join the cluster: %w", err)
	}
	// As in ConfigDir: the defaults come first, and the cluster's settings after all other files.
	if defaults := filepath.Join(h.confDir, newinstall.FileName); exists(defaults) {
		src.Files = slices.Insert(slices.Clone(src.Files), 0, defaults)
	}
	src.Last = append(src.Last, filepath.Join(h.confDir, FileName))
	return nil
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

func (h *host) enrollAgent(ctx context.Context, token func() (jointoken.Token, error)) error {
	t, err := token()
	if err != nil {
		return err
	}
	if inUse(h.dataDir) {
		return errInUse
	}
	if err := h.readState(ctx); err != nil {
		return err
	}
	if h.Server && h.cfg.Store.BootstrapExpect == 1 {
		h.Datacenter, _ = h.cfg.UserSetting("datacenter")
	}
	c, routed, err := enroll.Enroll(ctx, t, h.request())
	if err != nil {
		return err
	}
	p, err := h.planMembership(t, c)
	if err != nil {
		return err
	}
	// The role stays with the command line, so that the next start may change it.
	if p.file = confFile(fileHeader + clusterComment(t)); p.federation == nil {
		p.file = p.file.with("bootstrap_expect", 0)
	}
	p.file = h.withBackups(p.file, h.Server)
	if err = h.planSettings(ctx, p, t, c, routed); err == nil {
		_, err = h.carryOut(ctx, p)
	}
	return err
}

// enrollAgain replaces a certificate that is lost, or that is a client's although the agent is now a server. The agent
// starts in any case, because it also forwards DNS.
func (h *host) enrollAgain(ctx context.Context, token func() (jointoken.Token, error)) {
	if !h.lostCredentials() && !(h.Server && h.certifiedAsClient()) {
		h.compareCluster(token)
	} else if err := h.enrollAgent(ctx, token); err != nil {
		h.say("Warning: this agent needs a new certificate, and has got none: %v", err)
	}
}

func clusterComment(t jointoken.Token) string { return fmt.Sprintf("# Cluster %q\n", t.Cluster) }

// compareCluster warns about a token that has no effect, because the agent has joined before.
func (h *host) compareCluster(token func() (jointoken.Token, error)) {
	if t, err := token(); err == nil && !strings.Contains(string(h.file), clusterComment(t)) {
		h.say("Warning: the join token is of another cluster than the one that this agent has "+
			"joined, and is ignored. To move the agent, run `berth leave` and remove %s.", h.confDir)
	}
}
