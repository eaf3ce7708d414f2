package main

import (
	"log"
	"os"
	"os/exec"
	"strings"
)

// recordKeeper has the scripts with which tailscaled uses one of the two programs that are called resolvconf.
type recordKeeper struct {
	add, remove string // its own record
	others      string // prints all other records
}

var openresolv = recordKeeper{
	add:    "resolvconf -m 0 -x -a tailscale",
	remove: "resolvconf -f -d tailscale",
	others: "resolvconf -l $(resolvconf -i | xargs -n 1 | grep -vx tailscale)",
}

// Debian's resolvconf has no exclusive records, so a hook replaces each resolv.conf that it generates.
var debianResolvconf = recordKeeper{
	add: `install -D /dev/fd/3 /etc/resolvconf/update-libc.d/tailscale 3<<'END'
#!/bin/sh
parts=/etc/resolvconf/resolv.conf.d
if [ -f tun-tailscale.inet ]; then grep -hs '' $parts/head tun-tailscale.inet $parts/tail >/etc/resolv.conf || true; fi
END
resolvconf -a tun-tailscale.inet`,
	remove: "resolvconf -d tun-tailscale.inet",
	others: "cd /run/resolvconf/interface; /lib/resolvconf/list-records | grep -vx tun-tailscale.inet | xargs -r cat",
}

// records is nil where tailscaled replaces resolv.conf itself. tailscaled decides that once, at its start.
var records = findRecordKeeper()

func findRecordKeeper() *recordKeeper {
	text, _ := os.ReadFile(resolvConf) // a missing file has no owner
	switch {
	case !strings.Contains(string(text), "resolvconf"):
		return nil
	case exists("/lib/resolvconf/list-records"):
		return &debianResolvconf
	}
	return &openresolv
}

func shell(script, stdin string) string {
	cmd := exec.Command("sh", "-ec", script)
	cmd.Stdin, cmd.Stderr = strings.NewReader(stdin), os.Stderr
	out, err := cmd.Output()
	if err != nil {
		log.Print(script, ": ", err)
	}
	return string(out)
}

// blend returns the servers and domains of all other records.
func (k *recordKeeper) blend() (servers, search []string) {
	for line := range strings.Lines(shell(k.others, "")) {
		switch key, values, _ := strings.Cut(line, " "); key {
		case "nameserver":
			servers = append(servers, strings.TrimSpace(values))
		case "search":
			search = append(search, strings.Fields(values)...)
		}
	}
	return servers, search
}
