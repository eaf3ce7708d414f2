package telemetryapi

import (
	"os"
	"runtime"
	"syscall"
	"time"

	"berth/httpapi/internal/web"
)

// hostInfo is the answer of /v1/agent/host.
type hostInfo struct {
	Memory         *hostMemory
	CPU            []hostCPU
	Host           *hostSystem
	Disk           *hostDisk
	CollectionTime int64 // nanoseconds since 1970
	Errors         []string
}

type hostMemory struct {
	Total       uint64  `json:"total"`
	Available   uint64  `json:"available"`
	Used        uint64  `json:"used"`
	UsedPercent float64 `json:"usedPercent"`
	Free        uint64  `json:"free"`
	Buffers     uint64  `json:"buffers"`
	Cached      uint64  `json:"cached"`
}

type hostCPU struct {
	CPU       int     `json:"cpu"`
	VendorID  string  `json:"vendorId"`
	ModelName string  `json:"modelName"`
	Cores     int     `json:"cores"`
	Mhz       float64 `json:"mhz"`
}

type hostSystem struct {
	Hostname      string `json:"hostname"`
	Uptime        uint64 `json:"uptime"`
	BootTime      uint64 `json:"bootTime"`
	OS            string `json:"os"`
	KernelArch    string `json:"kernelArch"`
	KernelVersion string `json:"kernelVersion"`
}

type hostDisk struct {
	Path        string  `json:"path"`
	Total       uint64  `json:"total"`
	Free        uint64  `json:"free"`
	Used        uint64  `json:"used"`
	UsedPercent float64 `json:"usedPercent"`
}

// Host answers GET /v1/agent/host.
func (h *Handlers) Host(*web.Call) (any, error) {
	info := &hostInfo{CollectionTime: time.Now().UnixNano()}
	for _, collect := range []func(*hostInfo) error{collectMemory, collectCPU, collectSystem, collectDisk} {
		if err := collect(info); err != nil {
			info.Errors = append(info.Errors, err.Error())
		}
	}
	return info, nil
}

func collectSystem(h *hostInfo) error {
	name, err := os.Hostname()
	if err != nil {
		return err
	}
	sys := &hostSystem{Hostname: name, OS: runtime.GOOS, KernelArch: runtime.GOARCH}
	h.Host = sys
	if err := collectKernel(sys); err != nil {
		return err
	}
	sys.BootTime = uint64(time.Now().Unix()) - sys.Uptime
	return nil
}

func collectDisk(h *hostInfo) error {
	var st syscall.Statfs_t
	if err := syscall.Statfs("/", &st); err != nil {
		return err
	}
	block := uint64(st.Bsize)
	d := &hostDisk{Path: "/", Total: st.Blocks * block, Free: st.Bavail * block}
	d.Used = d.Total - st.Bfree*block
	d.UsedPercent = percent(d.Used, d.Total)
	h.Disk = d
	return nil
}

func percent(part, whole uint64) float64 {
	if whole == 0 {
		return 0
	}
	return 100 * float64(part) / float64(whole)
}
