package consuldir

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"berth"
	"berth/internal/dropin/consulservice"
)

// File is one version of one of Consul's files.
type File struct {
	Name     string // relative to the data directory
	Digest   string
	Modified time.Time
}

// Entry is a service or a check that was registered by API. Maintenance mode is a passive check.
type Entry struct {
	File    File
	Service *berth.ServiceDefinition
	Check   *berth.CheckDefinition
	Dropped []string // fields of the service that berth does not store
}

// TTLState is the last update of a TTL check.
type TTLState struct {
	CheckID, Status, Output string
	Expires                 int64 // Unix seconds
}

// Registrations are the contents of the directories services and checks.
type Registrations struct {
	Entries []Entry             // services first
	States  map[string]TTLState // by check ID
	Errors  []error             // each names a file that was skipped
}

// fromConfig marks a copy of a definition in a configuration file. The file decides about that.
const fromConfig = "local"

// Read returns all registrations that can be read.
func Read(dir string) *Registrations {
	r := &Registrations{States: map[string]TTLState{}}
	r.each(dir, "services", r.service)
	r.each(dir, "checks", r.check)
	r.each(dir, "checks/state", r.state)
	return r
}

func (r *Registrations) each(dir, sub string, parse func(File, []byte) error) {
	files, err := os.ReadDir(filepath.Join(dir, sub))
	if unlessMissing(err) != nil {
		r.Errors = append(r.Errors, err)
	}
	for _, f := range files {
		// Consul writes to a temporary file first, and berth 0.1.0 may have left its journal.
		if f.IsDir() || strings.HasSuffix(f.Name(), ".tmp") || f.Name() == "journal" {
			continue
		}
		name := filepath.Join(sub, f.Name())
		path := filepath.Join(dir, name)
		if b, info, err := readFile(path); err != nil {
			r.Errors = append(r.Errors, err)
		} else if err := parse(File{name, digest(b), info.ModTime()}, b); err != nil {
			r.Errors = append(r.Errors, fmt.Errorf("%s is corrupt: %w", path, err))
		}
	}
}

func (r *Registrations) service(f File, b []byte) error {
	var in struct {
		Token, Source string
		Service       struct {
			berth.ServiceInstance
			Ports []berth.ServicePort
		}
	}
	var whole struct{ Service map[string]any }
	if err := cmp.Or(json.Unmarshal(b, &in), json.Unmarshal(b, &whole)); err != nil || in.Source == fromConfig {
		return err
	}
	s := in.Service
	if s.Name == "" {
		return errors.New("it has no service")
	}
	dropped := consulservice.Dropped(whole.Service, s.Port, s.Ports)
	r.Entries = append(r.Entries, Entry{File: f, Dropped: dropped, Service: &berth.ServiceDefinition{
		Kind: s.Kind, ID: cmp.Or(s.ID, s.Name), Name: s.Name, Tags: s.Tags, Meta: s.Meta,
		Address: s.Address, TaggedAddresses: s.TaggedAddresses, Port: consulservice.Port(s.Port, s.Ports),
		SocketPath: s.SocketPath, Weights: s.Weights, EnableTagOverride: s.EnableTagOverride,
		Token: in.Token,
	}})
	return nil
}

func (r *Registrations) check(f File, b []byte) error {
	var in struct {
		Token, Source string
		Check         struct{ CheckID, Name, Notes, ServiceID string }
		ChkType       struct {
			berth.CheckTarget
			SuccessBeforePassing, FailuresBeforeWarning, FailuresBeforeCritical int
		}
	}
	if err := json.Unmarshal(b, &in); err != nil {
		return err
	}
	c, how := in.Check, in.ChkType
	def := &berth.CheckDefinition{
		ID: c.CheckID, Name: cmp.Or(c.Name, c.CheckID), Notes: c.Notes, ServiceID: c.ServiceID,
	}
	switch {
	case def.ID == "":
		return errors.New("it has no check")
	case def.ID == berth.NodeMaintenanceCheckID, def.ID == berth.ServiceMaintenancePrefix+c.ServiceID:
		def.Passive, def.Type, def.Status = true, berth.CheckMaintenance, berth.StatusCritical
	case in.Source == fromConfig:
		return nil
	default:
		def.Token, def.CheckTarget = in.Token, how.CheckTarget
		if def.Kind() == berth.CheckAlias {
			def.Interval = 0 // Consul accepts one and does not use it
		}
		def.SuccessBeforePassing = how.SuccessBeforePassing
		def.FailuresBeforeWarning = how.FailuresBeforeWarning
		def.FailuresBeforeCritical = how.FailuresBeforeCritical
	}
	r.Entries = append(r.Entries, Entry{File: f, Check: def})
	return nil
}

func (r *Registrations) state(_ File, b []byte) error {
	var s TTLState
	if err := json.Unmarshal(b, &s); err != nil {
		return err
	}
	switch s.Status {
	case berth.StatusPassing, berth.StatusWarning, berth.StatusCritical:
		r.States[s.CheckID] = s
		return nil
	}
	return fmt.Errorf("unknown status %q", s.Status)
}
