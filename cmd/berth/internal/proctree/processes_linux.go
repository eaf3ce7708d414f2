package proctree

import (
	"os"

	"github.com/prometheus/procfs"
)

func processes() (list []process) {
	if self, err := procfs.Self(); err != nil || self.PID != os.Getpid() { // /proc may be of another namespace
		return nil
	}
	all, _ := procfs.AllProcs() // Self has just read that directory
	for _, p := range all {
		if stat, err := p.Stat(); err == nil && (stat.State != "Z" || stat.NumThreads > 1) {
			list = append(list, process{processID{p.PID, stat.Starttime}, stat.PPID})
		}
	}
	return list
}
