package proctree

import "golang.org/x/sys/unix"

func processes() (list []process) {
	const zombie = 5                                     // SZOMB of sys/proc.h
	all, _ := unix.SysctlKinfoProcSlice("kern.proc.all") // without the list, only the command itself is ended
	for _, p := range all {
		if p.Proc.P_stat != zombie {
			list = append(list, process{processID{int(p.Proc.P_pid), uint64(p.Proc.P_starttime.Nano())}, int(p.Eproc.Ppid)})
		}
	}
	return list
}
