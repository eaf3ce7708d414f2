package consulservice

import (
	"fmt"
	"net"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"berth"
	"berth/internal/config"
	"berth/internal/domains"
	"berth/internal/text/servicename"
)

var dnsLabel = regexp.MustCompile(`^[\w-]{1,63}$`)

// Mistakes returns what keeps a service out of DNS although Consul and berth accept its definition, with the remedies.
func Mistakes(def *berth.ServiceDefinition) []string {
	list := []string{nameMistake(def.Name), domains.WrongAddress(def.Address)}
	for _, c := range def.AllChecks() {
		list = append(list, CheckMistake(c))
		if c.TCP == berth.OwnPort && def.Port == 0 {
			list = append(list, "the check `tcp: true` needs the service's port")
		}
	}
	return slices.DeleteFunc(list, func(text string) bool { return text == "" })
}

func nameMistake(name string) string {
	if dnsLabel.MatchString(name) {
		return ""
	}
	text := fmt.Sprintf("the name %.100q is not a label in DNS: choose one such as %s", name, servicename.Label(name))
	if strings.Contains(name, ".") {
		text += ", and give a complete name as one of the hosts"
	}
	return text
}

// NormalizeTCP reads a check's tcp as a boolean option, if it is one. True becomes berth.OwnPort, and false gives way to the
// check's other kind. Without one, false stays for CheckMistake to report, because an instance without its check would pass.
func NormalizeTCP(c *berth.CheckDefinition) {
	on, err := config.ParseBool(c.TCP)
	if err != nil {
		return
	}
	c.TCP = ""
	if on || c.Kind() == "" {
		c.TCP = strconv.FormatBool(on)
	}
}

// CheckMistake says why a check can never pass, or returns "".
func CheckMistake(c *berth.CheckDefinition) string {
	switch kind := c.Kind(); {
	case kind == berth.CheckHTTP && !IsHTTPTarget(c.HTTP):
		return "the check's http is neither a path such as /health, nor an http or https URL"
	case kind == berth.CheckTCP && c.TCP != berth.OwnPort && !hasPort(c.TCP):
		return "the check's tcp is neither HOST:PORT, nor true for the service's own address and port"
	case kind == berth.CheckUDP && !hasPort(c.UDP):
		return "the check's udp is not HOST:PORT"
	}
	return ""
}

// IsHTTPTarget reports whether an HTTP check can have this value: a URL, or a path at its service.
func IsHTTPTarget(value string) bool {
	u, err := url.ParseRequestURI(value)
	return err == nil && (value[0] == '/' || u.Host != "" && (u.Scheme == "http" || u.Scheme == "https"))
}

func hasPort(address string) bool {
	_, _, err := net.SplitHostPort(address)
	return err == nil && !strings.Contains(address, "/")
}
