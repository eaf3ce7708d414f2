package httpapi

import (
	"math"
	"net/http"

	"berth"
	"berth/internal/acl"
)

func coordinatesOff(c *call) error {
	if c.s.cfg.DisableCoordinates {
		return httpError(http.StatusUnauthorized, "Coordinate support disabled")
	}
	return nil
}

// coordinateDatacenters answers GET /v1/coordinate/datacenters.
func coordinateDatacenters(c *call) (any, error) {
	if err := coordinatesOff(c); err != nil {
		return nil, err
	}
	return list(c.s.cfg.Store.DatacenterCoordinates()), nil
}

// coordinateNodes answers GET /v1/coordinate/nodes.
func coordinateNodes(c *call) (any, error) { return coordinatesOf(c, "") }

// coordinateNode answers GET /v1/coordinate/node/<node>.
func coordinateNode(c *call) (any, error) {
	return coordinatesOf(c, c.tail)
}

func coordinatesOf(c *call, node string) (any, error) {
	if err := coordinatesOff(c); err != nil {
		return nil, err
	}
	filter, err := newFilter[berth.NodeCoordinate](c)
	if err != nil {
		return nil, err
	}
	coords, err := readBy(c, c.s.cfg.Store.Coordinates, node)
	if err != nil {
		return nil, err
	}
	coords = visible(c, coords, func(n berth.NodeCoordinate) bool { return c.reads(acl.Node, n.Node) })
	out := make([]*berth.NodeCoordinate, 0, len(coords))
	for i := range coords {
		if !c.form.has("segment") || coords[i].Segment == c.form.get("segment") {
			out = append(out, &coords[i])
		}
	}
	if node != "" && len(out) == 0 {
		return &reply{status: http.StatusNotFound}, nil
	}
	return filter.apply(out)
}

// coordinateUpdate answers PUT /v1/coordinate/update.
func coordinateUpdate(c *call) (any, error) {
	if err := coordinatesOff(c); err != nil {
		return nil, err
	}
	var body struct {
		berth.NodeCoordinate
		Datacenter string
	}
	if err := c.decode(&body); err != nil {
		return nil, err
	}
	if body.Node == "" {
		return nil, berth.Invalid("Must provide node")
	}
	if !finite(body.Coord) {
		return nil, berth.Invalid("Invalid coordinate: it needs 8 dimensions, all of them finite")
	}
	if err := c.authorize("node", Write, body.Node); err != nil {
		return nil, err
	}
	if err := c.may(acl.Node, acl.Write, body.Node); err != nil {
		return nil, err
	}
	return nil, c.s.cfg.Store.CoordinateUpdate(c.ctx, body.NodeCoordinate)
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
