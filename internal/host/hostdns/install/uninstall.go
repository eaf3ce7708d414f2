package install

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"berth/internal/host/hostdns"
	"berth/internal/host/hostdns/hostfile"
	"berth/internal/host/hostdns/probe"
	"berth/internal/host/hostdns/record"
	"berth/internal/host/hostdns/routes"
	"berth/internal/host/hostdns/tailscale"
	"berth/internal/host/resolvconf"
)

// removal undoes an installation.
type removal struct {
	h     *hostdns.Host
	r     *record.Record
	force bool // restore also the files that others have changed since
}

// Uninstall undoes an installation. It needs neither the agent nor a network. It restores only files that are still as install
// wrote them, and shows how the others differ. With force it restores all files.
func Uninstall(ctx context.Context, h *hostdns.Host, dryRun, force bool) error {
	if !dryRun {
		unlock, err := record.Lock(ctx, h)
		if err != nil {
			return err
		}
		defer unlock()
	}
	r, err := record.Load(h)
	if errors.Is(err, hostdns.ErrNotInstalled) {
		if err := record.CheckUnrecorded(h); err != nil {
			return err
		}
		h.Println("Nothing to undo: " + hostdns.ErrNotInstalled.Error())
		return nil
	}
	if err != nil {
		return err
	}
	u := &removal{h, r, force}
	if dryRun {
		u.show()
		if r.Wrote(hostdns.DaemonJSON) && dockerdMayNameBerth(h, r) {
			h.Println("Docker has to restart afterwards. " + probe.RestartEffect(ctx, h))
		}
		warnOfContainers(ctx, h, r)
		return nil
	}
	if h.EUID() != 0 {
		return errors.New("uninstalling changes files of the system and needs root: sudo berth host uninstall; --dry-run shows the plan without")
	}
	if h.Exists(hostdns.WatchDir) { // if this process is killed, the watcher finishes
		r.Phase, r.Rollback = record.PhaseApplying, new(record.Rollback)
		_ = record.Save(h, r) // a full disk must not prevent an uninstall
	}
	if left := u.run(context.WithoutCancel(ctx)); len(left) > 0 {
		return fmt.Errorf("not restored: %s; the originals are in %s. --force restores them anyway",
			strings.Join(left, ", "), h.Path(hostdns.RecordFile))
	}
	if err := record.Forget(h); err != nil {
		return fmt.Errorf("remove the record: %w", err)
	}
	tellAgent(ctx, h, h.DNSPort())
	// An earlier release installed over its own files when the data directory had been moved.
	if older, _ := record.FindCopy(h); older != nil {
		(&removal{h, older, force}).run(ctx)
	}
	if err := record.CheckUnrecorded(h); err != nil {
		return err
	}
	released := !warnOfSettingByHand(h) && releaseOwnAddr(ctx, h, r)
	h.Printf("Uninstalled, mode %s.\n", r.Mode)
	if !released && (r.Wrote(hostdns.DaemonJSON) || r.Wrote(hostdns.StandbyUnit)) {
		adviseOnContainers(ctx, h, r)
	}
	awaitRelease(ctx, h, r.HandedOver)
	return nil
}

// fileState compares a file with the record.
type fileState int

const (
	original  fileState = iota // as before the installation
	installed                  // as install wrote it
	edited                     // changed since, but berth's values in it can be removed
	replaced                   // replaced or removed since, and it no longer asks berth
	conflict                   // changed since, and it still asks berth
	unreadable
)

func (u *removal) compare(c record.Change) (fileState, hostfile.Entry, error) {
	now, err := hostfile.Read(u.h.Path(c.Path))
	switch {
	case err != nil:
		return unreadable, now, err
	case now.Same(c.Before):
		return original, now, nil
	case now.Kind == hostfile.Plain && hostfile.Hash(now.Data) == c.SHA256:
		return installed, now, nil
	case now.Kind == hostfile.Absent && c.Path == hostdns.ResolvConfPath:
		return installed, now, nil // a host needs one: restore it
	case now.Kind == hostfile.Absent:
		return replaced, now, nil
	case len(c.Pointers) > 0 && now.Kind == hostfile.Plain, slices.Contains(extendedFiles, c.Path) && bytes.Contains(now.Data, c.Appended()):
		return edited, now, nil
	case c.Path == hostdns.ResolvConfPath && !u.asksBerth(),
		c.Path == hostdns.ResolvconfHead && !slices.ContainsFunc(resolvconf.Parse(now.Data).Servers, u.r.IsBerth):
		return replaced, now, nil
	case c.Path == hostdns.ResolvConfPath && now.Kind == hostfile.Plain: // it may name no other server, so it must not stay
		return edited, now, nil
	}
	return conflict, now, nil
}

// asksBerth tells whether resolv.conf names berth's address.
func (u *removal) asksBerth() bool {
	return slices.ContainsFunc(resolvconf.Read(u.h.Follow(hostdns.ResolvConfPath)).Servers, u.r.IsBerth)
}

// run undoes the changes in reverse order, files before programs. left are the files that were not restored.
func (u *removal) run(ctx context.Context) (left []string) {
	left = u.files()
	if err := routes.Remove(ctx, u.h); err != nil {
		u.h.Printf("  %v\n", err)
	}
	u.commands(ctx)
	if u.r.Mode != hostdns.Docker {
		if err := tailscale.Reload(ctx, u.h); err != nil {
			u.h.Printf("  %v\n", err)
		}
	}
	return left
}

func (u *removal) files() (left []string) {
	for _, c := range slices.Backward(u.r.Files()) {
		if !u.file(c) {
			left = append(left, c.Path)
		}
	}
	return left
}

func (u *removal) commands(ctx context.Context) {
	h := u.h
	for _, c := range slices.Backward(u.r.Changes) {
		if len(c.Undo()) == 0 {
			if len(c.LegacyUndo) > 0 {
				h.Printf("  did not run %q, which is no step of an installation\n", c.LegacyUndo)
			}
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
		_, err := h.Runner().Run(ctx, "", c.Undo()...)
		cancel()
		if err != nil { // the service may be stopped; it will read the restored files when it starts
			h.Printf("  %v; run it later: %s\n", err, strings.Join(c.Undo(), " "))
		} else {
			h.Printf("  ran %s\n", strings.Join(c.Undo(), " "))
		}
	}
}

// file restores a file, or shows why not. ok is false when the file still needs to be restored.
func (u *removal) file(c record.Change) (ok bool) {
	h := u.h
	state, now, err := u.compare(c)
	switch state {
	case original:
		return true
	case replaced:
		if !u.force {
			h.Printf("  %s was replaced or removed since and does not ask berth; it stays. What install wrote, and what is there:\n%s",
				c.Path, hostfile.Diff(c.Path, c.After, now))
			return true
		}
	case edited:
		if !u.force {
			return u.values(c, now)
		}
	case conflict:
		if !u.force {
			h.Printf("  %s was changed since install wrote it:\n%s", c.Path, hostfile.Diff(c.Path, c.After, now))
			return false
		}
	case unreadable:
		h.Printf("  %v\n", err)
		return false
	}
	if latest, ok := newDiverted(h, u.r, readDiverted(h, u.r.IsBerth)); ok && c.Path == hostdns.ResolvConfPath {
		c.Before = latest // no watcher has recorded it
	}
	if err := c.Before.Put(h.Path(c.Path)); err != nil {
		h.Printf("  %s: %v\n", c.Path, err)
		return false
	}
	if c.Before.Kind == hostfile.Absent {
		h.Printf("  removed %s\n", c.Path)
	} else {
		h.Printf("  restored %s\n", c.Path)
	}
	return true
}

// values removes berth's values from a file that others have changed too.
func (u *removal) values(c record.Change, now hostfile.Entry) (ok bool) {
	h := u.h
	if len(c.Pointers) > 0 {
		_, left, err := hostfile.Revert(now.Data, c.Pointers)
		if err != nil {
			h.Printf("  %s: %v\n", c.Path, err)
			return false
		}
		for _, p := range left {
			h.Printf("  %s: %s was changed since; it stays\n", c.Path, p)
		}
		if len(left) == len(c.Pointers) {
			return true
		}
	}
	after, err := withoutInstallation(h, u.r, c.Path)
	if err == nil {
		err = after.Put(h.Path(c.Path))
	}
	if err != nil {
		h.Printf("  %s: %v\n", c.Path, err)
		return false
	}
	h.Printf("  took berth's values out of %s, which others changed since:\n%s", c.Path, hostfile.Diff(c.Path, now, after))
	return true
}

// show prints what run would do.
func (u *removal) show() {
	h, r := u.h, u.r
	h.Printf("Plan, undo of mode %s:\n", r.Mode)
	if len(r.HandedOver) > 0 {
		h.Printf("berth gives %v back: start the former program afterwards\n", r.HandedOver)
	}
	for _, c := range slices.Backward(r.Files()) {
		state, now, err := u.compare(c)
		switch {
		case err != nil:
			h.Printf("%s stays: %v\n", c.Path, err)
		case state == original:
			h.Printf("%s is as it was before\n", c.Path)
		case state == installed || u.force:
			h.Printf("%s", hostfile.Diff(c.Path, now, c.Before))
		case state == edited:
			after, _ := withoutInstallation(h, r, c.Path) // it was read just now
			h.Printf("%s", hostfile.Diff(c.Path, now, after))
		default:
			h.Printf("%s was changed since install wrote it and stays:\n%s", c.Path, hostfile.Diff(c.Path, c.After, now))
		}
	}
	for _, c := range slices.Backward(r.Changes) {
		if len(c.Undo()) > 0 {
			h.Printf("$ %s\n", strings.Join(c.Undo(), " "))
		}
	}
}
