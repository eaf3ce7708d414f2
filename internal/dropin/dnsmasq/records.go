package dnsmasq

import (
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// localTTL stands for local-ttl, which may come in a later line.
const localTTL = -1

// maxData leaves room for header and question in a message of 64 KiB.
const maxData = 65000

// pendingRecord is a Record without what later lines may set.
type pendingRecord struct {
	Record
	ttl       int
	hasTarget bool // Target has yet to be appended to Data
}

func (p *parser) addRecord(owner string, r pendingRecord) (err error) {
	if r.Name, err = parseName(owner); err != nil {
		return err
	}
	if r.Target, err = parseTarget(r.Target); err != nil {
		return err
	}
	if len(r.Data) > maxData {
		return errors.New("the record is too long for a DNS message")
	}
	p.records = append(p.records, r)
	return nil
}

// addData adds a record whose data is complete.
func (p *parser) addData(owner string, rtype uint16, data []byte) error {
	return p.addRecord(owner, pendingRecord{Record: Record{Type: rtype, Data: data}, ttl: localTTL})
}

// addPointer adds a record whose data ends with a name.
func (p *parser) addPointer(owner string, rtype uint16, data []byte, target string) error {
	r := Record{Type: rtype, Data: data, Target: target}
	return p.addRecord(owner, pendingRecord{Record: r, ttl: localTTL, hasTarget: true})
}

// cutTTL takes a number from the end of fields, if more than keep are there.
func cutTTL(fields []string, keep int) (rest []string, ttl int, err error) {
	last := len(fields) - 1
	if last < keep || !isNumber(fields[last]) && fields[last] != "" {
		return fields, localTTL, nil
	}
	if fields[last] == "" {
		return fields[:last], localTTL, nil
	}
	ttl, err = parseNumber(fields[last], maxTTL)
	return fields[:last], ttl, err
}

func (p *parser) cname(l line) error {
	f, ttl, err := cutTTL(l.fields(), 2)
	if err != nil {
		return err
	}
	if len(f) < 2 {
		return errors.New("write ALIAS,TARGET")
	}
	target, err := parseName(f[len(f)-1])
	if err != nil {
		return err
	}
	for _, text := range f[:len(f)-1] {
		name := canonical(text)
		if _, ok := p.cnames[name]; ok {
			return fmt.Errorf("%s is an alias already", name)
		}
		if p.leadsTo(target, name) {
			return fmt.Errorf("%s leads back to itself", name)
		}
		if strings.HasPrefix(name, "*.") {
			p.warn(p.at, "cname: %s is no wildcard here; dns_config.static.cnames has wildcards", name)
		}
		r := Record{Type: TypeCNAME, Target: target}
		if err := p.addRecord(text, pendingRecord{Record: r, ttl: ttl, hasTarget: true}); err != nil {
			return err
		}
		p.cnames[name] = target
	}
	return nil
}

// loopSearch is how many aliases leadsTo follows. A longer loop does no harm, since a response ends
// after far fewer, and following whole chains would take quadratic time.
const loopSearch = 64

// leadsTo reports whether from is name or an alias of it.
func (p *parser) leadsTo(from, name string) bool {
	for steps, ok := 0, true; ok && steps < loopSearch; steps++ {
		if from == name {
			return true
		}
		from, ok = p.cnames[from]
	}
	return false
}

func (p *parser) srvHost(l line) error {
	f := l.fields()
	port := "1"
	if len(f) > 2 {
		port = f[2]
	}
	data, err := appendNumbers(nil, field(f, 3), field(f, 4), port)
	if err != nil {
		return err
	}
	return p.addPointer(f[0], typeSRV, data, field(f, 1))
}

// txtRecord keeps the spaces around commas, as dnsmasq does.
func (p *parser) txtRecord(l line) error {
	var data []byte
	for _, text := range l.raw[1:] {
		data = appendString(data, text)
	}
	if data == nil {
		data = appendString(nil, "")
	}
	return p.addData(l.fields()[0], typeTXT, data)
}

func (p *parser) ptrRecord(l line) error {
	f := l.fields()
	return p.addPointer(f[0], typePTR, nil, field(f, 1))
}

func (p *parser) mxHost(l line) error {
	f := l.fields()
	data, err := appendNumbers(nil, cmp.Or(field(f, 2), "1"))
	if err != nil {
		return err
	}
	if field(f, 1) == "." { // the domain takes no mail (RFC 7505)
		return p.addData(f[0], typeMX, appendName(data, ""))
	}
	return p.addPointer(f[0], typeMX, data, field(f, 1))
}

func (p *parser) setMXTarget(l line) (err error) {
	p.mxTarget, err = parseName(l.value())
	return err
}

func (p *parser) caaRecord(l line) error {
	f := l.fields()
	if len(f) < 4 || f[2] == "" || len(f[2]) > 255 {
		return errors.New("write NAME,FLAGS,TAG,VALUE")
	}
	flags, err := parseNumber(f[1], 255)
	if err != nil {
		return err
	}
	data := appendString([]byte{byte(flags)}, f[2])
	return p.addData(f[0], typeCAA, append(data, strings.Join(f[3:], ",")...))
}

func (p *parser) naptrRecord(l line) error {
	f := l.fields()
	if len(f) < 6 || slices.ContainsFunc(f, func(text string) bool { return len(text) > 255 }) {
		return errors.New("write NAME,ORDER,PREFERENCE,FLAGS,SERVICE,REGEXP[,REPLACEMENT]")
	}
	data, err := appendNumbers(nil, f[1], f[2])
	if err != nil {
		return err
	}
	for _, text := range f[3:6] {
		data = appendString(data, text)
	}
	return p.addPointer(f[0], typeNAPTR, data, field(f, 6))
}

func (p *parser) dnsRR(l line) error {
	f := l.fields()
	rtype, err := parseNumber(field(f, 1), maxUint16)
	if err != nil || rtype == 0 {
		return errors.New("write NAME,TYPE NUMBER,HEX DATA")
	}
	var data []byte
	for _, group := range strings.FieldsFunc(field(f, 2), func(r rune) bool { return r == ':' || r == ' ' }) {
		if len(group) == 1 {
			group = "0" + group
		}
		if data, err = hex.AppendDecode(data, []byte(group)); err != nil {
			return fmt.Errorf("%q is not hexadecimal data", group)
		}
	}
	return p.addData(f[0], uint16(rtype), data)
}

// finishRecords fills in what depends on local-ttl, domain and mx-target.
func (p *parser) finishRecords() {
	p.readSearchDomain()
	host, _ := parseName(p.agent.Hostname)
	p.data.mxTarget = cmp.Or(p.mxTarget, host)
	hostHasMX := slices.ContainsFunc(p.records, func(r pendingRecord) bool {
		return r.Type == typeMX && r.Name == host
	})
	if (p.mxTarget != "" || p.data.localMX) && !hostHasMX {
		_ = p.addPointer(host, typeMX, []byte{0, 0}, "") // fails on a host without a name
	}
	for _, r := range p.records {
		if r.Type == typeSRV && strings.Count(r.Name, ".") == 1 && p.data.domain != "" {
			r.Name += "." + p.data.domain
		}
		if r.hasTarget {
			if r.Type == typeMX {
				r.Target = cmp.Or(r.Target, p.data.mxTarget)
			}
			r.Data = appendName(r.Data, r.Target)
		}
		if r.Type == typePTR || r.Type == typeNAPTR {
			r.Target = ""
		}
		r.TTL = p.ttl(r.ttl)
		p.data.records = append(p.data.records, r.Record)
	}
}

func (c *Config) ttl(own int) uint32 {
	if own == localTTL {
		return c.LocalTTL
	}
	return uint32(own)
}
