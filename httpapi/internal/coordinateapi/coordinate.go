package coordinateapi

import (
	"math"
	"net/http"

	"berth"
	"berth/httpapi/internal/web"
	"berth/internal/acl"
)

func (h *Handlers) coordinatesOff(c *web.Call) error {
	if h.cfg.DisableCoordinates {
		return web.StatusError(http.StatusUnauthorized, "Coordinate support disabled")
	}
	return nil
}

// Datacenters answers GET /v1/coordinate/datacenters.
func (h *Handlers) Datacenters(c *web.Call) (any, error) {
	if err := h.coordinatesOff(c); err != nil {
		return nil, err
	}
	return web.List(h.cfg.Store.DatacenterCoordinates()), nil
}

// Nodes answers GET /v1/coordinate/nodes.
func (h *Handlers) Nodes(c *web.Call) (any, error) { return h.coordinatesOf(c, "") }

// Node answers GET /v1/coordinate/node/<node>.
func (h *Handlers) Node(c *web.Call) (any, error) {
	return h.coordinatesOf(c, c.Tail)
}

func (h *Handlers) coordinatesOf(c *web.Call, node string) (any, error) {
	if err := h.coordinatesOff(c); err != nil {
		return nil, err
	}
	filter, err := web.NewFilter[berth.NodeCoordinate](c)
	if err != nil {
		return nil, err
	}
	coords, err := web.ReadBy(c, h.cfg.Store.Coordinates, node)
	if err != nil {
		return nil, err
	}
	coords = web.Visible(c, coords, func(n berth.NodeCoordinate) bool { return c.Reads(acl.Node, n.Node) })
	out := make([]*berth.NodeCoordinate, 0, len(coords))
	for i := range coords {
		if !c.Form.Has("segment") || coords[i].Segment == c.Form.Get("segment") {
			out = append(out, &coords[i])
		}
	}
	if node != "" && len(out) == 0 {
		return &web.Reply{Status: http.StatusNotFound}, nil
	}
	return filter.Apply(out)
}

// Update answers PUT /v1/coordinate/update.
func (h *Handlers) Update(c *web.Call) (any, error) {
	if err := h.coordinatesOff(c); err != nil {
		return nil, err
	}
	var body struct {
		berth.NodeCoordinate
		Datacenter string
	}
	if err := c.Decode(&body); err != nil {
		return nil, err
	}
	if body.Node == "" {
		return nil, berth.Invalid("Must provide node")
	}
	if !finite(body.Coord) {
		return nil, berth.Invalid("Invalid coordinate: it needs 8 dimensions, all of them finite")
	}
	if err := c.AskAuthorizer("node", web.VerbWrite, body.Node); err != nil {
		return nil, err
	}
	if err := c.May(acl.Node, acl.Write, body.Node); err != nil {
		return nil, err
	}
	return nil, h.cfg.Store.CoordinateUpdate(c.Ctx, body.NodeCoordinate)
}

// coordinateDimensions is the number of dimensions that serf uses.
const coordinateDimensions = 8

func finite(k *berth.Coordinate) bool {
	if k == nil || len(k.Vec) != coordinateDimensions {
		return false
	}
	sum := k.Error + k.Adjustment + k.Height
	for _, v := range k.Vec {
		sum += math.Abs(v)
	}
	return !math.IsNaN(sum) && !math.IsInf(sum, 0)
}
