//go:build !portable

package telemetryapi

import (
	"bufio"
	"bytes"
	"os"
	"strconv"
	"strings"
)

func collectMemory(h *hostInfo) error {
	raw, err := os.ReadFile("/proc/meminfo")
	if err != nil {
		return err
	}
	kib := make(map[string]uint64)
	for sc := bufio.NewScanner(bytes.NewReader(raw)); sc.Scan(); {
		name, rest, _ := strings.Cut(sc.Text(), ":")
		n, _ := strconv.ParseUint(strings.TrimSuffix(strings.TrimSpace(rest), " kB"), 10, 64) // 0 for lines without a number
		kib[name] = n * 1024
	}
	m := &hostMemory{Total: kib["MemTotal"], Available: kib["MemAvailable"], Free: kib["MemFree"], Buffers: kib["Buffers"], Cached: kib["Cached"]}
	m.Used = m.Total - m.Available
	m.UsedPercent = percent(m.Used, m.Total)
	h.Memory = m
	return nil
}

func collectCPU(h *hostInfo) error {
	raw, err := os.ReadFile("/proc/cpuinfo")
	if err != nil {
		return err
	}
	for sc := bufio.NewScanner(bytes.NewReader(raw)); sc.Scan(); {
		name, value, _ := strings.Cut(sc.Text(), ":")
		name, value = strings.TrimSpace(name), strings.TrimSpace(value)
		if name == "processor" {
			n, _ := strconv.Atoi(value) // always a number
			h.CPU = append(h.CPU, hostCPU{CPU: n, Cores: 1})
		}
		if len(h.CPU) == 0 {
			continue
		}
		last := &h.CPU[len(h.CPU)-1]
		switch name {
		case "vendor_id":
			last.VendorID = value
		case "model name":
			last.ModelName = value
		case "cpu MHz":
			last.Mhz, _ = strconv.ParseFloat(value, 64) // always a number
		}
	}
	return nil
}

func collectKernel(sys *hostSystem) error {
	release, err := os.ReadFile("/proc/sys/kernel/osrelease")
	if err != nil {
		return err
	}
	sys.KernelVersion = strings.TrimSpace(string(release))
	uptime, err := os.ReadFile("/proc/uptime")
	if err != nil {
		return err
	}
	seconds, _, _ := strings.Cut(string(uptime), " ")
	up, err := strconv.ParseFloat(seconds, 64)
	if err != nil {
		return err
	}
	sys.Uptime = uint64(up)
	return nil
}
