package aclcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"syscall"

	"berth/cmd/berth/internal/cli"
	"berth/cmd/berth/internal/hostinit"
	"berth/internal/client"
	"berth/internal/datadir"
)

var aclResetSpecs = []cli.Spec{{
	Name: "acl reset", Synopsis: "Create a new management token when the first is lost",
	Help: "Run it on a server, as root or as the user of the agent. It needs no token.",
	New:  func() cli.Action { return new(aclReset) },
}}

type aclReset struct {
	aclOutput
	revoke  bool
	dataDir string
}

func (c *aclReset) Flags(f *cli.FlagSet) {
	c.tokenFlags(f)
	f.BoolVar(&c.revoke, "revoke", false, "delete all other management tokens")
	f.StringVar(&c.dataDir, "data-dir", "", "data_dir of the agent on this host; BERTH_DATA_DIR, then "+hostinit.DataDir)
}

func (c *aclReset) Run(e *cli.Env, _ []string) int {
	dir := cmp.Or(c.dataDir, e.Getenv("BERTH_DATA_DIR"), hostinit.DataDir)
	socket := filepath.Join(datadir.Current(dir), "admin.sock")
	t, err := client.AtSocket(socket).ACL().Reset(e.Ctx, c.revoke)
	var refused *client.StatusError
	switch {
	case errors.As(err, &refused):
		return e.Errorf("Error making a new token: %s", cmp.Or(refused.Text, refused.Error()))
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, syscall.ECONNREFUSED):
		err = fmt.Errorf("no agent runs with data directory %s; start it, or name the data_dir of the running agent by -data-dir", dir)
	case errors.Is(err, fs.ErrPermission):
		err = fmt.Errorf("this user may not open %s; run the command as root or as the user of the agent", socket)
	}
	if err != nil {
		return e.Errorf("Error making a new token: %v", err)
	}
	return c.object(e, "", newToken(t.ACLToken), nil)
}
