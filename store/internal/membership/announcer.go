package membership

import (
	"maps"
	"os"
	"strconv"
	"sync/atomic"
	"time"

	"berth"
	"berth/internal/join/enroll"
	"berth/internal/problems"
	"berth/internal/problems/notify"
	"berth/internal/signal"
	"berth/internal/version"
	"berth/store/gossip"
	"berth/store/member"
)

// TagWANRoutes has the digest that AnnounceRoutes was given.
const TagWANRoutes = "wan_routes"

// Announcer owns this agent's gossip tags. A method that changes a tag blocks until gossip has broadcast it.
type Announcer struct {
	cfg       Config
	directory *Directory
	tagging   [2]signal.Mutex // for each pool: keeps older tags from overwriting newer ones

	mode      atomic.Pointer[string] // of access control, in the configuration
	notifier  atomic.Pointer[string] // value of notify.Tag
	routesTag atomic.Pointer[string] // value of TagWANRoutes
	diskTag   atomic.Bool            // problems.TagUnwritable is set
	behind    atomic.Bool            // member.TagBehind is set
	strict    atomic.Bool            // problems.TagOnlyPassing is set
	skew      atomic.Int64           // value of problems.TagClockSkew
	forGood   atomic.Bool            // see AnnounceLeave
}

// GossipTags are the tags of this agent in gossip.
func (a *Announcer) GossipTags() map[string]string {
	t := map[string]string{
		"role": member.RoleClient, "dc": a.cfg.Self.Datacenter, "id": a.cfg.Self.ID, "segment": "",
		"build": a.cfg.Self.Version + ":" + version.Commit(), "vsn": "2", "vsn_min": "2", "vsn_max": "3", "berth": "1", "features": features,
	}
	if a.cfg.Credentials.Possible() {
		t["features"] += "," + FeatureCerts
	}
	if r := a.cfg.ReconnectIn; r > 0 {
		t[gossip.ReconnectTag] = strconv.FormatInt(int64(r/time.Second), 10)
	}
	if value := a.notifier.Load(); value != nil && *value != "" {
		t[notify.Tag] = *value
	}
	if a.forGood.Load() {
		t[tagForGood] = "1"
	}
	if a.behind.Load() {
		t[member.TagBehind] = "1"
	}
	if a.strict.Load() {
		t[problems.TagOnlyPassing] = "1"
	}
	if skew := a.skew.Load(); skew != 0 {
		t[problems.TagClockSkew] = time.Duration(skew).String()
	}
	if !a.cfg.Self.Server {
		return t
	}
	maps.Copy(t, map[string]string{
		"role": member.RoleServer, "port": strconv.Itoa(a.cfg.Self.Port), "raft_vsn": "3", "acls": "0", "ft_fs": "1", "ft_si": "1",
	})
	if m := *a.mode.Load(); m != berth.ACLOff {
		t["acls"], t["acl"] = "1", m
	}
	if id := a.directory.Home.ID(); id != "" {
		t["cluster"] = id
	}
	if a.directory.WAN != nil {
		t["wan_join_port"] = strconv.Itoa(a.directory.WAN.Port())
	}
	if stage := a.cfg.Credentials.Stage(); stage != "" {
		t[member.TagCerts] = stage
	}
	if digest := a.routesTag.Load(); digest != nil {
		t[TagWANRoutes] = *digest
	}
	switch {
	case a.cfg.Self.BootstrapExpect == 1:
		t["bootstrap"] = "1"
	case a.cfg.Self.BootstrapExpect > 1:
		t["expect"] = strconv.Itoa(a.cfg.Self.BootstrapExpect)
	}
	if a.cfg.DataDir.Path == "" {
		t["memory"] = "1"
	}
	if a.Provisional() {
		t["provisional"] = "1"
	}
	if a.diskTag.Load() {
		t[problems.TagUnwritable] = "1"
	}
	if a.cfg.Self.NonVoter {
		t["nonvoter"] = "1"
	}
	if a.cfg.Credentials.OwnTLS() || a.cfg.LAN.Key != "" {
		t["use_tls"] = "1"
	}
	return t
}

// WantACLMode changes the mode of access control that this server's configuration asks for. The mode in force follows when all
// living servers want the same.
func (a *Announcer) WantACLMode(mode string) {
	if old := a.mode.Swap(&mode); *old != mode && a.cfg.Self.Server {
		a.AnnounceTags()
	}
}

// WantedACLMode is the mode of access control in this agent's configuration.
func (a *Announcer) WantedACLMode() string { return *a.mode.Load() }

// AnnounceNotifier tells the other agents how fit this one is to send notifications; "": not at all.
func (a *Announcer) AnnounceNotifier(value string) {
	if old := a.notifier.Swap(&value); old == nil && value != "" || old != nil && *old != value {
		a.AnnounceTags()
	}
}

// AnnounceRoutes tells clients the digest of this server's routes to other datacenters.
func (a *Announcer) AnnounceRoutes(digest string) {
	a.routesTag.Store(&digest)
	a.AnnounceTags()
}

// AnnounceUnwritable tells the other agents whether this server's disk is full or read-only.
func (a *Announcer) AnnounceUnwritable(is bool) {
	if a.diskTag.Swap(is) != is {
		a.AnnounceTags()
	}
}

// AnnounceBehind sets member.TagBehind, or clears it.
func (a *Announcer) AnnounceBehind(is bool) {
	if a.behind.Swap(is) != is {
		a.announceTags(a.directory.LAN)
	}
}

// AnnounceOnlyPassing sets problems.TagOnlyPassing, or clears it.
func (a *Announcer) AnnounceOnlyPassing(is bool) {
	if a.strict.Swap(is) != is {
		a.announceTags(a.directory.LAN)
	}
}

// AnnounceSkew sets problems.TagClockSkew, or with 0 clears it.
func (a *Announcer) AnnounceSkew(ahead time.Duration) {
	if a.skew.Swap(int64(ahead)) != int64(ahead) {
		a.announceTags(a.directory.LAN)
	}
}

// AnnounceTags tells the other agents that this one's tags have changed.
func (a *Announcer) AnnounceTags() { a.announceTags(a.directory.LAN, a.directory.WAN) }

func (a *Announcer) announceTags(pools ...*gossip.Pool) {
	for i, pool := range pools {
		if pool == nil {
			continue
		}
		a.tagging[i].Lock() // the WAN pool takes seconds, for which the next news for the LAN must not wait
		tags := a.GossipTags()
		if pool == a.directory.WAN {
			delete(tags, member.TagBehind)
			delete(tags, problems.TagClockSkew)
			delete(tags, problems.TagOnlyPassing)
		}
		err := pool.SetTags(tags)
		a.tagging[i].Unlock()
		if err != nil {
			a.cfg.Logger.Warn("announce this server's cluster and its wanted mode of access control", "err", err)
		}
	}
}

// Provisional reports whether `berth init` is founding a further datacenter here, and may still undo that. Others do
// not pin such a cluster, or they would refuse the next attempt.
func (a *Announcer) Provisional() bool {
	if !a.cfg.Self.FoundsDatacenter() || a.cfg.DataDir.Path == "" {
		return false
	}
	_, err := os.Stat(a.cfg.DataDir.Join(enroll.NewClusterFile))
	return err == nil
}

// tagForGood tells `berth leave` from the leave of a client that is shut down.
const tagForGood = "leaves"

// LeavesForGood reports whether a member has announced that it will not be back.
func LeavesForGood(m berth.Member) bool { return m.Tags[tagForGood] != "" }

// AnnounceLeave tells the leader not to expect this agent after its leave. The WAN pool needs no notice.
func (a *Announcer) AnnounceLeave() {
	if a.cfg.Credentials.Roster() == nil || a.forGood.Swap(true) {
		return
	}
	a.tagging[0].Lock()
	defer a.tagging[0].Unlock()
	if err := a.directory.LAN.SetTags(a.GossipTags()); err != nil {
		a.cfg.Logger.Warn("the others may go on expecting this host: run `berth remove` for it on a server", "err", err)
	}
}

// OnItsWayOut reports whether this agent has announced its leave, or has begun it.
func (a *Announcer) OnItsWayOut() bool { return a.forGood.Load() || a.directory.Leaving.Load() }
