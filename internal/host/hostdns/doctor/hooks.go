package doctor

import (
	"bytes"
	"os"

	"berth/internal/host/hostdns"
)

// UnsafeHook describes a hook of a release up to 0.4.0 that is still on this host, or is "". Those open files in the agent's
// directory as root, where later ones only rename a file to there.
func UnsafeHook(h *hostdns.Host) string {
	for _, name := range []string{hostdns.DhclientHookFile, hostdns.UpdateDir + "/berth", hostdns.OpenresolvHook} {
		text, _ := os.ReadFile(h.Path(name)) // most hosts have none
		if bytes.Contains(text, []byte(hostdns.UpstreamsFile)) && !bytes.Contains(text, []byte("berth_save_upstreams")) {
			return "through " + name + ", which an earlier release wrote, the user berth can make root overwrite any file"
		}
	}
	return ""
}

func (d *doctor) hooks() {
	if text := UnsafeHook(d.h); text != "" {
		d.note(reinstall, "%s", text)
	}
}
