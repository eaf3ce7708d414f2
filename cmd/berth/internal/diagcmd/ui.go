package diagcmd

import (
	"cmp"
	"net/http"
	"net/url"
	"strings"
	"time"

	"berth/cmd/berth/internal/cli"
	"berth/internal/client"
	"berth/internal/text/plain"
)

var uiSpecs = []cli.Spec{{
	Name: "ui", Synopsis: "Print a URL that opens the web UI, signed in",
	Help: "The URL works once, within 5 minutes. The login has your permissions, but only reads unless you give\n" +
		"-write. It ends when the agent restarts. Only the URL goes to stdout.\n\n" +
		"For a phone or a bookmark, run this on a server:\n\n  sudo berth ui -bookmark phone\n\n" +
		"That URL works for 90 days, also after restarts. It is read-only, and shows no keys or tokens. The\n" +
		"command prints how to revoke it; `berth acl token list` finds it later. A new link revokes the former one\n" +
		"of that name, so give each device its own.",
	New: func() cli.Action { return new(uiCommand) },
}}

type uiCommand struct {
	write    bool
	bookmark string
	lasts    time.Duration
}

func (c *uiCommand) Flags(f *cli.FlagSet) {
	f.HTTP()
	f.BoolVar(&c.write, "write", false, "allow changes, too")
	f.DurationVar(&c.lasts, "for", client.LoginDefaultTTL, "how long the login lasts: at most 24h, or any time with -bookmark")
	f.StringVar(&c.bookmark, "bookmark", "", "name of a read-only login that lasts 90 days, such as phone")
}

func (c *uiCommand) Run(e *cli.Env, args []string) int {
	bookmark := e.Flags.Given("bookmark")
	if bookmark && !e.Flags.Given("for") {
		c.lasts = bookmarkTTL
	}
	switch {
	case bookmark && (c.bookmark == "" || c.bookmark[0] == '-'):
		return e.Errorf("Error: -bookmark needs a name, as in -bookmark phone")
	case bookmark && c.write:
		return e.Errorf("Error: a bookmark is read-only: give either -bookmark or -write")
	case bookmark && c.lasts < time.Minute:
		return e.Errorf("Error: -for is %v: give a time such as 4w, at least 1m", c.lasts)
	case len(args) > 0:
		return e.Errorf("Error: ui takes no arguments; got %q", args)
	case c.lasts <= 0 || c.lasts > client.LoginMaxTTL && !bookmark:
		return e.Errorf("Error: -for is %v: give a time such as 30m, at most 24h, or add -bookmark NAME", c.lasts)
	}
	login, err := e.Agent.Agent().Login(e.Ctx, min(c.lasts, client.LoginMaxTTL), c.write)
	switch {
	case client.HasStatus(err, http.StatusNotFound):
		return e.Errorf("Error: the agent runs a version without `berth ui`: upgrade and restart it")
	case err != nil:
		return e.Errorf("Error: %v", err)
	case login.Local == "" && login.Remote == "":
		return e.Errorf("Error: the agent serves the web UI on no address: " +
			"add 127.0.0.1 to addresses.http, or set http_config.open_to: [lan]")
	}
	return c.printLink(e, login)
}

func (c *uiCommand) printLink(e *cli.Env, login client.Login) int {
	page, about := "/ui/", c.describe(login, e.Agent.Token == "")
	switch {
	case login.Code == "":
	case c.bookmark != "":
		token, err := createBookmark(e, c.bookmark, c.lasts)
		if err != nil {
			return e.Errorf("Error creating the bookmark's ACL token: %v", err)
		}
		page, about = page+"#token="+token.SecretID, describeBookmark(token)
	default:
		page += "#login=" + login.Code // browsers do not send a fragment, so no proxy logs it
	}
	e.Printf("%s", cmp.Or(login.Remote, login.Local)+page)
	e.Errorf("\n%s", about)
	if c.bookmark != "" {
		adviseOnPhone(e, login, page)
		adviseOnFirewall(e, login)
	}
	local, err := url.Parse(login.Local)
	switch {
	case e.InPlainContainer(): // the agent's address may be a container's, where no sshd runs
		e.Errorf("If your browser does not reach that address, use the host port where the agent's HTTP port " +
			"is published; `docker ps` shows it.")
	case err != nil || login.Local == "":
	case login.Remote == "":
		e.Errorf("If your browser is on another machine, run there first:\n  %s", tunnel(e, local, login.Host))
	default:
		e.Errorf("If your browser does not reach that address, use %s in its place, after:\n  %s",
			login.Local, tunnel(e, local, login.Host))
	}
	return 0
}

func (c *uiCommand) describe(login client.Login, hostToken bool) string {
	if login.Code == "" {
		return "There is no login: the page may do whatever a request without a token may."
	}
	lasts := strings.NewReplacer("h0m0s", "h", "m0s", "m").Replace(c.lasts.String())
	text := "The URL works once, within 5 minutes. The login lasts " + lasts
	if c.write {
		text += " and may make changes."
	} else {
		text += " and is read-only; -write allows changes.\nFor a read-only login that lasts for weeks, add -bookmark NAME."
	}
	if hostToken && !login.Server {
		text += "\nThis host is a client: for keys, and for other hosts' containers and drains, run this on a server."
	}
	return text
}

// tunnel returns the ssh command that brings the agent's local address to another machine.
func tunnel(e *cli.Env, local *url.URL, host string) string {
	from, options := local.Port(), ""
	if local.Hostname() != "127.0.0.1" {
		from = local.Host
	}
	if _, here := e.Agent.LocalPort(); here {
		// The user reaches this host as they did for this session, and perhaps not at its address in the cluster.
		if session := strings.Fields(e.Getenv("SSH_CONNECTION")); len(session) == 4 {
			if host = session[2]; session[3] != "22" {
				options = "-p " + session[3] + " "
			}
		}
		if user := e.Getenv("SUDO_USER", "USER"); user != "" {
			host = user + "@" + host
		}
	}
	return plain.Line("ssh -N -L " + from + ":" + local.Host + " " + options + host)
}
