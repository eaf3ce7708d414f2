package watcher

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hosttest"
	"berth/internal/host/hostdns/install"
	"berth/internal/host/hostdns/record"
	"berth/internal/testkit/testutil"
)

const restartResolved = "systemctl restart systemd-resolved"

func (w *watched) record() *record.Record {
	r, err := record.Load(w.Host)
	testutil.NoError(w.T, err)
	return r
}

func TestKeeper_ItsOwnErrorsAreNoFight(t *testing.T) {
	w := newWatched(t, plainHost, install.Options{})
	blocked := fmt.Sprint(hostdns.CopyDir, "/.host-dns.json.berth-", os.Getpid()) // the record's temporary file
	w.Write(blocked+"/x", "")
	w.overwrite(lease)
	for range 10 * maxRounds {
		w.pass(poll)
	}
	testutil.Equal(t, w.Read(conf), lease)
	testutil.Equal(t, strings.Contains(w.Said(), "another program"), false)
	w.Remove(blocked)
	w.pass(poll)
	w.has("10.5.5.5", "new.example")
}

func TestKeeper_FinishesAChangeOfManager(t *testing.T) {
	w := newWatched(t, plainHost, install.Options{})
	hosttest.HostResolved(w.Bench)
	w.Programs.Reply[restartResolved] = func([]string) (string, error) { return "", errors.New("busy") }
	w.pass(poll)
	delete(w.Programs.Reply, restartResolved)
	w.Programs.Ran = nil
	w.pass(time.Minute)
	hosttest.Contains(t, fmt.Sprint(w.Programs.Ran), restartResolved)
	testutil.Equal(t, w.record().Mode, hostdns.Resolved)
}

func TestKeeper_GivesALaterDHCPClientItsHook(t *testing.T) {
	w := newWatched(t, plainHost, install.Options{})
	hosttest.Hosts["dhclient"](w.Bench)
	w.overwrite(lease)
	hosttest.Contains(t, w.Read(hostdns.DhclientHookFile), "make_resolv_conf")
	w.uninstall()
	w.Gone(hostdns.DhclientHookFile)
}

func TestKeeper_Routes(t *testing.T) {
	w := newWatched(t, hosttest.HostResolved, install.Options{})
	ran := func(rules string) string {
		w.Programs.Ran = nil
		w.Write(hostdns.StandbyRules, rules)
		w.pass(time.Hour)
		return fmt.Sprint(w.Programs.Ran)
	}
	const onlyLooked = "[systemctl is-active systemd-resolved]"
	testutil.Equal(t, ran(`{}`), onlyLooked)
	hosttest.Contains(t, ran(`{"Hosts": ["shop.lan."]}`), "ip link add veth-berth", "resolvectl domain veth-berth ~shop.lan")
	w.Write("/sys/class/net/veth-berth", "")
	w.Programs.Ran = nil
	w.pass(poll)
	testutil.Equal(t, len(w.Programs.Ran), 0)
	testutil.Equal(t, ran(`{"Hosts": [`), onlyLooked)
	w.Programs.Reply["systemctl is-active"] = func([]string) (string, error) { return "", errors.New("activating") }
	testutil.Equal(t, ran(`{"Domains": ["example.com"]}`), onlyLooked)
	delete(w.Programs.Reply, "systemctl is-active")
	w.pass(poll)
	hosttest.Contains(t, fmt.Sprint(w.Programs.Ran), "resolvectl domain veth-berth ~example.com")
	hosttest.Contains(t, ran(`{}`), "ip link del veth-berth")
}

func TestKeeper_RunsNothingWhileResolvedIsStopped(t *testing.T) {
	w := newWatched(t, hosttest.HostResolved, install.Options{NoDocker: true})
	w.Write("/run/systemd/units/invocation:other.service", "")
	w.Write(hostdns.StandbyRules, `{"Hosts": ["shop.lan."]}`)
	w.Programs.Ran = nil
	w.pass(poll)
	testutil.Equal(t, len(w.Programs.Ran), 0)
	w.Link("/run/systemd/units/invocation:systemd-resolved.service", "0123abcd")
	w.pass(poll)
	hosttest.Contains(t, fmt.Sprint(w.Programs.Ran), "resolvectl domain veth-berth ~shop.lan")
}
