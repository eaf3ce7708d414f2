package options

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"text/template"

	"github.com/hashicorp/go-sockaddr"
	socktemplate "github.com/hashicorp/go-sockaddr/template"
)

// Template replaces those functions of go-sockaddr that depend on the default route. The library runs `ip route` for
// it, and if that fails, it silently prefers the largest network, which is Docker's.
func (machine) Template(text string) (string, error) {
	all, err := sockaddr.GetAllInterfaces()
	if err != nil {
		return "", fmt.Errorf("list network interfaces: %w", err)
	}
	private := func() (sockaddr.IfAddrs, error) { return usableAddrs(all, sockaddr.IncludeIfs) }
	public := func() (sockaddr.IfAddrs, error) { return usableAddrs(all, sockaddr.ExcludeIfs) }
	t, err := template.New("address").Option("missingkey=error").
		Funcs(socktemplate.SourceFuncs).Funcs(socktemplate.FilterFuncs).Funcs(socktemplate.HelperFuncs).
		Funcs(template.FuncMap{
			"GetDefaultInterfaces": func() (sockaddr.IfAddrs, error) { return defaultAddrs(all) },
			"GetPrivateInterfaces": private,
			"GetPublicInterfaces":  public,
			"GetPrivateIP":         func() (string, error) { return firstIP(private()) },
			"GetPublicIP":          func() (string, error) { return firstIP(public()) },
			"sort":                 sortAddrs,
		}).Parse(text)
	if err != nil {
		return "", err
	}
	var out strings.Builder
	err = t.Execute(&out, all)
	return out.String(), err
}

func defaultAddrs(all sockaddr.IfAddrs) (sockaddr.IfAddrs, error) {
	name, err := defaultRouteInterface()
	if name == "" {
		return nil, cmp.Or(err, errors.New("there is no IPv4 default route: name an interface with GetInterfaceIP"))
	}
	return slices.DeleteFunc(slices.Clone(all), func(a sockaddr.IfAddr) bool { return a.Name != name }), nil
}

type addrFilter func(selector, value string, list sockaddr.IfAddrs) (sockaddr.IfAddrs, error)

// usableAddrs lists the addresses within or outside RFC 6890, the best first. Unlike go-sockaddr it prefers any other
// network to a container bridge, which no other host can reach.
func usableAddrs(list sockaddr.IfAddrs, filter addrFilter) (sockaddr.IfAddrs, error) {
	byDefault, err := addrOrder("default")
	if err != nil {
		return nil, err
	}
	for _, flag := range []string{"forwardable", "up"} {
		if list, err = sockaddr.IncludeIfs("flag", flag, list); err != nil {
			return nil, err
		}
	}
	bridgesLast := preferInterfaces(func(name string) bool { return !containerBridge(name) && !bridgeWithoutUplink(name) })
	sockaddr.OrderedIfAddrBy(byDefault, sockaddr.AscIfType, bridgesLast, sockaddr.AscIfNetworkSize).Sort(list)
	return filter("rfc", "6890", list)
}

func firstIP(list sockaddr.IfAddrs, err error) (string, error) {
	if err != nil || len(list) == 0 {
		return "", err
	}
	return sockaddr.IfAttr("address", list[0])
}

// sortAddrs sorts by keys such as "default,-size".
func sortAddrs(keys string, list sockaddr.IfAddrs) (sockaddr.IfAddrs, error) {
	var orders []sockaddr.CmpIfAddrFunc
	for key := range strings.SplitSeq(strings.ToLower(keys), ",") {
		key, descending := strings.CutPrefix(strings.TrimSpace(key), "-")
		order, err := addrOrder(strings.TrimPrefix(key, "+"))
		if err != nil {
			return nil, err
		}
		if ascending := order; descending {
			order = func(a, b *sockaddr.IfAddr) int { return -ascending(a, b) }
		}
		orders = append(orders, order)
	}
	list = slices.Clone(list)
	sockaddr.OrderedIfAddrBy(orders...).Sort(list)
	return list, nil
}

var addrOrders = map[string]sockaddr.CmpIfAddrFunc{
	"address": sockaddr.AscIfAddress, "name": sockaddr.AscIfName, "port": sockaddr.AscIfPort,
	"private": sockaddr.AscIfPrivate, "size": sockaddr.AscIfNetworkSize, "type": sockaddr.AscIfType,
}

func addrOrder(key string) (sockaddr.CmpIfAddrFunc, error) {
	if key == "default" {
		routed, err := defaultRouteInterface()
		return preferInterfaces(func(name string) bool { return name == routed }), err
	}
	if order, ok := addrOrders[key]; ok {
		return order, nil
	}
	return nil, fmt.Errorf("unknown sort key %q: use address, default, name, port, private, size or type", key)
}

func preferInterfaces(preferred func(name string) bool) sockaddr.CmpIfAddrFunc {
	return func(a, b *sockaddr.IfAddr) int {
		switch {
		case preferred(a.Name) == preferred(b.Name):
			return 0
		case preferred(a.Name):
			return -1
		}
		return 1
	}
}
