package state

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"berth"

	"github.com/hashicorp/go-memdb"
)

const (
	maxHistory     = 10_000 // entries
	maxHistoryText = 200    // bytes

	maxRepeats = 100 // entries about a service on a host, or about the host itself: see thinHistory
	thinEvery  = 512 // writes
)

// history has the last changes of the catalog, oldest first. A new one shares the array of the old one, and appends where
// no reader of the old one looks.
type history struct {
	entries []*berth.HistoryEntry
	next    chan struct{} // closed when there is a newer one
}

// subject is an instance, or a node with an empty ID, that an operation changes. When the operation ends, record compares
// the first row with the last one. So an operation makes no more than one entry of each kind for a subject.
type subject struct {
	slot
	node    pair[berth.Node]
	service pair[berth.ServiceInstance]
	looked  bool // was and checks are known
	was     health
	checks  []*berth.Check // as they are now
}

// pair is a row before an operation and after it; nil: there is none.
type pair[T any] struct{ was, is *T }

// health is what the checks of a subject say together. Those of maintenance mode count apart.
type health struct {
	status      string
	worst       *berth.Check // has that status, and says most about its cause
	maintenance *berth.Check // nil: none
}

func healthOf(checks []*berth.Check) health {
	h := health{status: berth.StatusPassing}
	for _, c := range checks {
		if isMaintenance(c) {
			h.maintenance = cmp.Or(h.maintenance, c)
			continue
		}
		worse := severity(c.Status) - severity(h.status)
		if worse > 0 || worse == 0 && (h.worst == nil || explainsMore(c, h.worst)) {
			h.status, h.worst = c.Status, c
		}
	}
	return h
}

// explainsMore compares checks with the same status. When a container stops, its other checks fail too.
func explainsMore(c, d *berth.Check) bool {
	if c.Type != d.Type && c.Status == berth.StatusCritical && (c.Type == berth.CheckDocker || d.Type == berth.CheckDocker) {
		return c.Type == berth.CheckDocker
	}
	return c.ModifyIndex > d.ModifyIndex
}

func severity(status string) int {
	return slices.Index([]string{berth.StatusPassing, berth.StatusWarning, berth.StatusCritical}, status)
}

func isMaintenance(c *berth.Check) bool {
	return c.Type == berth.CheckMaintenance && c.Status == berth.StatusCritical
}

// watch returns the subject with these names, which may move at the next call. It is new when the operation has not
// changed it yet.
func (t *Tx) watch(node, serviceID string) (s *subject, isNew bool) {
	at := slot{fold(node), fold(serviceID)}
	i, known := t.watched[at]
	if !known {
		i = len(t.subjects)
		t.watched[at] = i
		t.subjects = append(t.subjects, subject{slot: at})
	}
	return &t.subjects[i], !known
}

// watchNode says that the operation replaces a node: old or row is nil for none.
func (t *Tx) watchNode(old, row *berth.Node) {
	s, isNew := t.watch(cmp.Or(row, old).Name, "")
	if isNew {
		s.node.was = old
	}
	s.node.is = row
}

// watchInstance does the same for an instance.
func (t *Tx) watchInstance(old, row *berth.ServiceInstance) {
	x := cmp.Or(row, old)
	s, isNew := t.watch(x.Node, x.ID)
	if isNew {
		s.service.was = old
	}
	s.service.is = row
}

// watchCheck does the same for a check, before it is replaced. Most writes of a check do not change its status, and cost
// nothing here.
func (t *Tx) watchCheck(old, row *berth.Check) {
	switch {
	case old != nil && row != nil && old.ServiceID != row.ServiceID && fold(old.ServiceID) != fold(row.ServiceID):
		t.watchCheck(old, nil)
		t.watchCheck(nil, row)
	case old != nil && row != nil && old.Status == row.Status && !isMaintenance(row),
		old == nil && row.Status == berth.StatusPassing, row == nil && old.Status == berth.StatusPassing:
	default:
		c := cmp.Or(row, old)
		s, isNew := t.watch(c.Node, c.ServiceID)
		if isNew && s.id == "" {
			s.node.was = t.node(c.Node)
			s.node.is = s.node.was
		} else if isNew {
			s.service.was = t.instance(c.Node, c.ServiceID)
			s.service.is = s.service.was
		}
		if !s.looked {
			s.looked = true
			if s.node.was != nil || s.service.was != nil {
				s.checks = t.checksOf(c.Node, c.ServiceID)
				s.was = healthOf(s.checks)
			}
		}
		s.checks = slices.DeleteFunc(s.checks, func(x *berth.Check) bool { return fold(x.CheckID) == fold(c.CheckID) })
		if row != nil {
			s.checks = append(s.checks, row)
		}
	}
}

// record ends an operation: it adds what has changed to the history.
func (t command) record(why berth.Origin) {
	for i := range t.subjects {
		s := &t.subjects[i]
		e := berth.HistoryEntry{Cause: why.Cause, By: why.By}
		text := s.describe(&e)
		was, is := s.node.was != nil || s.service.was != nil, s.node.is != nil || s.service.is != nil
		now := healthOf(s.checks)
		switch {
		case !was && !is:
			continue
		case !was:
			t.add(e, berth.KindRegistered, "", now.status, text)
			s.was = health{status: now.status}
		case !is && s.id != "" && t.isGone(s.slot.node): // the entry of its node is enough
			continue
		case !is:
			t.add(e, berth.KindDeregistered, s.was.text(), "", cmp.Or(why.Text, t.lost(s), s.was.end(why.Cause)))
			continue
		case text != "":
			if rest, ok := strings.CutPrefix(text, startedAgain); ok && why.Text != "" {
				text = startedAgain + " after it " + why.Text + rest
			}
			t.add(e, berth.KindChanged, "", "", text)
		}
		if s.looked {
			t.recordHealth(e, s.was, now, why.Text)
		}
	}
	if len(t.subjects) > 0 {
		t.recordFailovers(why)
		clear(t.watched)
		clear(t.subjects)
		t.subjects = t.subjects[:0]
	}
}

// isGone tells whether the operation has removed a node.
func (t *Tx) isGone(node string) bool {
	i, known := t.watched[slot{node, ""}]
	return known && t.subjects[i].node.is == nil
}

// lost says how many instances a deregistered node takes with it.
func (t command) lost(node *subject) string {
	n := 0
	for i := range t.subjects {
		if s := &t.subjects[i]; s.slot.node == node.slot.node && s.service.was != nil {
			n++
		}
	}
	if node.id != "" || n == 0 {
		return ""
	}
	return "with " + counted(n, "instance")
}

func counted(n int, what string) string {
	if n == 1 {
		return "1 " + what
	}
	return strconv.Itoa(n) + " " + what + "s"
}

// describe says what is new about a subject. It sets the names in e.
func (s *subject) describe(e *berth.HistoryEntry) string {
	if row := cmp.Or(s.node.is, s.node.was); row != nil {
		e.Node = row.Name
		return nodeChanges(s.node.was, s.node.is)
	}
	if row := cmp.Or(s.service.is, s.service.was); row != nil {
		e.Node, e.Service, e.ServiceID = row.Node, row.Name, row.ID
		e.ContainerID = row.Meta[berth.MetaContainer]
		e.Container = cmp.Or(row.ContainerName(), e.ContainerID)
	}
	return instanceChanges(s.service.was, s.service.is)
}

func (t command) recordHealth(e berth.HistoryEntry, was, now health, why string) {
	if now.status != was.status {
		text := ""
		if c := now.worst; c != nil && (c.ModifyIndex == t.idx || c.Status != berth.StatusPassing) {
			text = resultOf(c)
		}
		t.add(e, berth.KindHealth, was.status, now.status, text)
	}
	switch m, old := now.maintenance, was.maintenance; {
	case m != nil && (old == nil || m.Notes != old.Notes || m.Until != old.Until):
		e.By = cmp.Or(e.By, m.By)
		text := m.Reason()
		if m.Until != 0 {
			text = "for " + lasts(time.Duration(m.Until-t.now))
			if reason := m.Reason(); reason != "" {
				text = reason + " (" + text + ")"
			}
		}
		t.add(e, berth.KindDrained, was.text(), berth.StatusMaint, text)
	case m == nil && old != nil:
		t.add(e, berth.KindReturned, berth.StatusMaint, now.status, why)
	}
}

// resultOf is what a check says, without what is the same each time.
func resultOf(c *berth.Check) string {
	out := c.Output
	if _, result, ok := strings.Cut(out, ": "); ok && c.Type == berth.CheckHTTP && strings.HasPrefix(out, "HTTP ") { // method and URL
		out = result
		if c.Status == berth.StatusPassing {
			out, _, _ = strings.Cut(out, " Output: ") // the page itself says nothing
		}
	}
	if c.CheckID == berth.NodeHealthCheckID || c.Name == "Service '"+c.ServiceName+"' check" { // it has no name of its own
		return out
	}
	return strings.TrimSuffix(c.Name+": "+out, ": ")
}

// end says how a container ended, as far as its last check tells.
func (h health) end(cause string) string {
	if cause != berth.CauseContainer || h.status != berth.StatusCritical {
		return ""
	}
	return resultOf(h.worst)
}

// text is the status of a subject for people.
func (h health) text() string {
	if h.maintenance != nil {
		return berth.StatusMaint
	}
	return cmp.Or(h.status, berth.StatusPassing)
}

// numbersPerIndex keeps the numbers of entries the same on servers whose histories do not begin at the same entry, as
// after an update of berth.
const numbersPerIndex = 1 << 10

func (t command) add(e berth.HistoryEntry, kind, before, status, text string) {
	if len(e.Node) > maxHistoryText || len(e.Service) > maxHistoryText {
		return // who may read the entry depends on the whole names
	}
	e.Kind, e.Before, e.Status, e.Text = kind, before, status, line(text)
	for _, name := range []*string{&e.ServiceID, &e.Container, &e.ContainerID, &e.By} {
		if len(*name) > maxHistoryText {
			*name = line(*name)
		}
	}
	e.Number, e.Index, e.Time = t.idx*numbersPerIndex, t.idx, time.UnixMilli(t.now/int64(time.Millisecond)).UTC()
	if n := len(t.history); n > 0 {
		last := t.history[n-1]
		e.Number = max(e.Number, last.Number+1)
		if e.Index/thinEvery != last.Index/thinEvery {
			t.thinHistory()
		}
	}
	switch {
	case e.Cause != "":
	case kind == berth.KindHealth:
		e.Cause = berth.CauseCheck
	default:
		e.Cause = berth.CauseAgent
	}
	t.appendHistory(&e)
}

// thinHistory keeps the last entries about each service on each host. Otherwise a container that crashes again and again
// would push out everything else within a day. When this runs follows from the log, so all servers keep the same entries.
func (t *rows) thinHistory() {
	type place struct{ node, service string }
	count := make(map[place]int)
	kept := make([]*berth.HistoryEntry, 0, len(t.history)+thinEvery)
	for _, e := range slices.Backward(t.history) {
		at := place{e.Node, e.Service}
		if count[at]++; count[at] <= maxRepeats {
			kept = append(kept, e)
		}
	}
	slices.Reverse(kept)
	t.history = kept
}

func (t *rows) appendHistory(e *berth.HistoryEntry) {
	if n := len(t.history); n == cap(t.history) { // a new array lets go of the entries that are not kept any more
		t.history = append(make([]*berth.HistoryEntry, 0, n+n/16+16), t.history...)
	}
	t.history = append(t.history, e)
	t.history = t.history[max(0, len(t.history)-maxHistory):]
	t.recorded = true
}

func addressOf(s *berth.ServiceInstance) string {
	switch {
	case s.SocketPath != "":
		return s.SocketPath
	case s.Port == 0:
		return s.Address
	case s.Address == "": // that of the node
		return "port " + strconv.Itoa(s.Port)
	}
	return s.Address + ":" + strconv.Itoa(s.Port)
}

// changes says what differs between two rows.
type changes string

func (c *changes) add(what, was, is string) {
	if was != is {
		c.say(what + " " + cmp.Or(is, "none") + ", was " + cmp.Or(was, "none"))
	}
}

func (c *changes) say(what string) {
	if *c != "" {
		*c += "; "
	}
	*c += changes(what)
}

// nodeChanges says what differs, or the address of a new node.
func nodeChanges(was, is *berth.Node) string {
	switch {
	case is == nil || was == is:
		return ""
	case was == nil:
		return is.Address
	}
	var c changes
	c.add("name", was.Name, is.Name)
	c.add("address", was.Address, is.Address)
	if was.ID != "" {
		c.add("ID", was.ID, is.ID)
	}
	return string(c)
}

const startedAgain = "container started again"

// instanceChanges says what differs, or the address of a new instance.
func instanceChanges(was, is *berth.ServiceInstance) string {
	switch {
	case is == nil || was == is:
		return ""
	case was == nil:
		return addressOf(is)
	}
	var c changes
	if owner := is.Meta[berth.MetaOwner]; owner != "" && owner != was.Meta[berth.MetaOwner] {
		c.say(startedAgain)
	}
	c.add("name", was.Name, is.Name)
	if was.Port != is.Port || was.Address != is.Address || was.SocketPath != is.SocketPath {
		c.add("address", addressOf(was), addressOf(is))
	}
	c.add("image", was.Meta[berth.MetaImage], is.Meta[berth.MetaImage])
	if !slices.Equal(was.Tags, is.Tags) {
		c.add("tags", strings.Join(was.Tags, ","), strings.Join(is.Tags, ","))
	}
	if c == "" && !was.Same(is) {
		return "other settings"
	}
	return string(c)
}

// line makes one short line of a text, in memory of its own: the output of a check can be long.
func line(s string) string {
	if len(s) <= maxHistoryText && isLine(s) {
		return s
	}
	if len(s) > 2*maxHistoryText {
		s = s[:2*maxHistoryText]
	}
	s = strings.Join(strings.FieldsFunc(strings.ToValidUTF8(s, ""), func(c rune) bool {
		return unicode.IsSpace(c) || unicode.IsControl(c) || unicode.Is(unicode.Bidi_Control, c)
	}), " ")
	if len(s) > maxHistoryText {
		s = s[:maxHistoryText-len("…")]
		for !utf8.ValidString(s) {
			s = s[:len(s)-1]
		}
		s += "…"
	}
	return strings.Clone(s)
}

// isLine tells whether s surely has nothing that line removes.
func isLine(s string) bool {
	for i := range len(s) {
		if s[i] < ' ' || s[i] > '~' || s[i] == ' ' && (i == 0 || i == len(s)-1 || s[i-1] == ' ') {
			return false
		}
	}
	return true
}

func (r *Reader) history(ws memdb.WatchSet) []*berth.HistoryEntry {
	h := r.globals(nil).History
	if h == nil { // the first entry replaces this row
		r.globals(ws)
		return nil
	}
	if ws != nil {
		ws.Add(h.next)
	}
	return h.entries
}

// History returns the entries that f selects, newest first.
func (r *Reader) History(ws memdb.WatchSet, f berth.HistoryFilter) (uint64, []*berth.HistoryEntry) {
	all := r.history(ws)
	from, _ := slices.BinarySearchFunc(all, f.After+1, func(e *berth.HistoryEntry, n uint64) int { return cmp.Compare(e.Number, n) })
	all = all[from:]
	var nodes map[string]bool
	if f.About != "" {
		nodes = r.nodesAbout(f.About, all)
	}
	var out []*berth.HistoryEntry
	for _, e := range slices.Backward(all) {
		if !e.Time.Before(f.Since) && (f.About == "" || isAbout(e, f.About) || e.Service == "" && e.Kind != berth.KindRegistered && nodes[fold(e.Node)]) {
			out = append(out, e)
		}
	}
	if len(out) == 0 {
		return 0, nil
	}
	return out[0].Index, out
}

// nodesAbout returns the nodes that have an instance, or had one: what happens to them happens to the instance.
func (r *Reader) nodesAbout(about string, entries []*berth.HistoryEntry) map[string]bool {
	nodes := map[string]bool{}
	for s := range each[berth.ServiceInstance](r.db, nil, servicesByName, joinKey(fold(about))) {
		nodes[fold(s.Node)] = true
	}
	for _, e := range entries {
		if e.Service != "" && !strings.EqualFold(e.Node, about) && isAbout(e, about) {
			nodes[fold(e.Node)] = true
		}
	}
	return nodes
}

// minContainerPrefix is how many characters of a container's ID are needed to find the container.
const minContainerPrefix = 4

func isAbout(e *berth.HistoryEntry, about string) bool {
	for _, name := range []string{e.Service, e.Node, e.Container, e.ServiceID} {
		if name != "" && strings.EqualFold(name, about) {
			return true
		}
	}
	return len(about) >= minContainerPrefix && e.ContainerID != "" &&
		(strings.HasPrefix(e.ContainerID, about) || strings.HasPrefix(about, e.ContainerID))
}

// lasts is a duration as people write it: 30m, not 30m0s.
func lasts(d time.Duration) string {
	text := d.Round(time.Second).String()
	for _, zero := range []string{"m0s", "h0m"} {
		if strings.HasSuffix(text, zero) {
			text = text[:len(text)-2]
		}
	}
	return text
}
