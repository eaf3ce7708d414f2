//go:build !linux || portable

package options

import "github.com/hashicorp/go-sockaddr"

// defaultRouteInterface names the interface of the default route, or returns "". The library runs route(8), which every
// Mac has, so a failure means that there is no such route.
func defaultRouteInterface() (string, error) {
	routes, err := sockaddr.NewRouteInfo()
	if err != nil {
		return "", err
	}
	name, _ := routes.GetDefaultInterfaceName()
	return name, nil
}
