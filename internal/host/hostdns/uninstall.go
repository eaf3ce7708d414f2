package hostdns

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// removal undoes an installation.
type removal struct {
	h     *Host
	r     *record
	force bool // restore also the files that others have changed since
}

// Uninstall undoes an installation. It needs neither the agent nor a network. It restores only files that are still as install
// wrote them, and shows how the others differ. With force it restores all files.
func (h *Host) Uninstall(ctx context.Context, dryRun, force bool) error {
	r, err := h.loadRecord()
	if errors.Is(err, errNotInstalled) {
		if err := h.checkUnrecorded(); err != nil {
			return err
		}
		fmt.Fprintln(h.Out, "Nothing to undo: "+errNotInstalled.Error())
		return nil
	}
	if err != nil {
		return err
	}
	u := &removal{h, r, force}
	if dryRun {
		u.show()
		return nil
	}
	if h.uid() != 0 {
		return errors.New("uninstalling changes files of the system and needs root: sudo berth host uninstall; --dry-run shows the plan without")
	}
	if left := u.run(ctx); len(left) > 0 {
		return fmt.Errorf("not restored: %s; the originals are in %s. --force restores them anyway", strings.Join(left, ", "), h.path(stateFile))
	}
	if err := h.forget(); err != nil {
		return fmt.Errorf("remove the record: %w", err)
	}
	h.tellAgent(ctx, h.port())
	// An earlier release installed over its own files when the data directory had been moved.
	if older, _ := h.findCopy(); older != nil {
		(&removal{h, older, force}).run(ctx)
	}
	if err := h.checkUnrecorded(); err != nil {
		return err
	}
	released := h.releaseOwnAddr(ctx, r)
	fmt.Fprintf(h.Out, "Uninstalled, mode %s.\n", r.Mode)
	if !released && (r.changes(daemonJSON) || r.changes(standbyUnit)) {
		fmt.Fprint(h.Out, "\nOne step is left. Running and new containers still ask berth, and resolve nothing without its agent, "+
			"until you run\n\n  systemctl restart docker\n\nThat stops the running containers, unless live-restore is on.\n")
	}
	h.awaitRelease(ctx, r.HandedOver)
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

func (u *removal) compare(c change) (fileState, entry, error) {
	now, err := readEntry(u.h.path(c.Path))
	switch {
	case err != nil:
		return unreadable, now, err
	case now.same(c.Before):
		return original, now, nil
	case now.Kind == plain && hash(now.Data) == c.SHA256:
		return installed, now, nil
	case now.Kind == absent && c.Path == resolvConf:
		return installed, now, nil // a host needs one: restore it
	case now.Kind == absent:
		return replaced, now, nil
	case len(c.Pointers) > 0 && now.Kind == plain:
		return edited, now, nil
	case c.Path == resolvConf && !u.asksBerth():
		return replaced, now, nil
	case c.Path == resolvConf && now.Kind == plain: // it may name no other server, so it must not stay
		return edited, now, nil
	}
	return conflict, now, nil
}

// asksBerth tells whether resolv.conf names berth's address.
func (u *removal) asksBerth() bool {
	return slices.ContainsFunc(readStub(u.h.follow(resolvConf)).servers, u.r.isBerth)
}

// run undoes the changes in reverse order, files before programs. left are the files that were not restored.
func (u *removal) run(ctx context.Context) (left []string) {
	left = u.files()
	u.commands(ctx)
	return left
}

func (u *removal) files() (left []string) {
	for _, c := range slices.Backward(u.r.files()) {
		if !u.file(c) {
			left = append(left, c.Path)
		}
	}
	return left
}

func (u *removal) commands(ctx context.Context) {
	h := u.h
	for _, c := range slices.Backward(u.r.Changes) {
		if len(c.Undo) == 0 {
			continue
		}
		ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
		_, err := h.runner().Run(ctx, "", c.Undo...)
		cancel()
		if err != nil { // the service may be stopped; it will read the restored files when it starts
			fmt.Fprintf(h.Out, "  %v; run it later: %s\n", err, strings.Join(c.Undo, " "))
		} else {
			fmt.Fprintf(h.Out, "  ran %s\n", strings.Join(c.Undo, " "))
		}
	}
}

// file restores a file, or shows why not. ok is false when the file still needs to be restored.
func (u *removal) file(c change) (ok bool) {
	h := u.h
	state, now, err := u.compare(c)
	switch state {
	case original:
		return true
	case replaced:
		if !u.force {
			fmt.Fprintf(h.Out, "  %s was replaced or removed since and does not ask berth; it stays. What install wrote, and what is there:\n%s",
				c.Path, diff(c.Path, c.After, now))
			return true
		}
	case edited:
		if !u.force {
			return u.values(c, now)
		}
	case conflict:
		if !u.force {
			fmt.Fprintf(h.Out, "  %s was changed since install wrote it:\n%s", c.Path, diff(c.Path, c.After, now))
			return false
		}
	case unreadable:
		fmt.Fprintf(h.Out, "  %v\n", err)
		return false
	}
	if err := c.Before.put(h.path(c.Path)); err != nil {
		fmt.Fprintf(h.Out, "  %s: %v\n", c.Path, err)
		return false
	}
	if c.Before.Kind == absent {
		fmt.Fprintf(h.Out, "  removed %s\n", c.Path)
	} else {
		fmt.Fprintf(h.Out, "  restored %s\n", c.Path)
	}
	return true
}

// values removes berth's values from a file that others have changed too.
func (u *removal) values(c change, now entry) (ok bool) {
	h := u.h
	if len(c.Pointers) > 0 {
		_, left, err := revert(now.Data, c.Pointers)
		if err != nil {
			fmt.Fprintf(h.Out, "  %s: %v\n", c.Path, err)
			return false
		}
		for _, p := range left {
			fmt.Fprintf(h.Out, "  %s: %s was changed since; it stays\n", c.Path, p)
		}
		if len(left) == len(c.Pointers) {
			return true
		}
	}
	after, err := h.original(u.r, c.Path)
	if err == nil {
		err = after.put(h.path(c.Path))
	}
	if err != nil {
		fmt.Fprintf(h.Out, "  %s: %v\n", c.Path, err)
		return false
	}
	fmt.Fprintf(h.Out, "  took berth's values out of %s, which others changed since:\n%s", c.Path, diff(c.Path, now, after))
	return true
}

// show prints what run would do.
func (u *removal) show() {
	h, r := u.h, u.r
	fmt.Fprintf(h.Out, "Plan, undo of mode %s:\n", r.Mode)
	if len(r.HandedOver) > 0 {
		fmt.Fprintf(h.Out, "berth gives %v back: start the former program afterwards\n", r.HandedOver)
	}
	for _, c := range slices.Backward(r.files()) {
		state, now, err := u.compare(c)
		switch {
		case err != nil:
			fmt.Fprintf(h.Out, "%s stays: %v\n", c.Path, err)
		case state == original:
			fmt.Fprintf(h.Out, "%s is as it was before\n", c.Path)
		case state == installed || u.force:
			fmt.Fprint(h.Out, diff(c.Path, now, c.Before))
		case state == edited:
			after, _ := h.original(r, c.Path) // it was read just now
			fmt.Fprint(h.Out, diff(c.Path, now, after))
		default:
			fmt.Fprintf(h.Out, "%s was changed since install wrote it and stays:\n%s", c.Path, diff(c.Path, c.After, now))
		}
	}
	for _, c := range slices.Backward(r.Changes) {
		if len(c.Undo) > 0 {
			fmt.Fprintf(h.Out, "$ %s\n", strings.Join(c.Undo, " "))
		}
	}
}
