package store

import (
	"context"
	"math/rand/v2"
	"reflect"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/signal"
	"berth/store/command"
)

const (
	coordinateEvery = 5 * time.Second // servers write what they collected
	coordinateBatch = 640             // at most, each time
	coordinateRate  = 64              // updates per second that all agents together may send
	coordinateMin   = 15 * time.Second
)

// Coordinate is this agent's position in the LAN; nil when coordinates are off.
func (s *Store) Coordinate() *berth.Coordinate { return s.directory.LAN.Coordinate() }

// sendCoordinates sends this agent's position to a server at intervals, which are longer in larger clusters.
func (s *writes) sendCoordinates(ctx context.Context) error {
	if s.cfg.NoCoordinates {
		return nil
	}
	for {
		every := max(coordinateMin, time.Duration(len(s.directory.LAN.Members()))*time.Second/coordinateRate)
		if backoff.Sleep(ctx, every+rand.N(every)) != nil {
			return nil
		}
		c := s.directory.LAN.Coordinate()
		_, stored := s.role.state().Read().Coordinates(nil, s.cfg.NodeName)
		if c == nil || len(stored) == 1 && reflect.DeepEqual(stored[0].Coord, c) { // a server that is alone lets its disk rest
			continue
		}
		if err := s.CoordinateUpdate(ctx, berth.NodeCoordinate{Node: s.cfg.NodeName, Coord: c}); err != nil && ctx.Err() == nil {
			s.log.Debug("send network coordinate", "err", err)
		}
	}
}

// writeCoordinates puts the positions that this server collected into the catalog.
func (s *server) writeCoordinates(ctx context.Context) error {
	for signal.Await(ctx, s.coords.Wake()) {
		if backoff.Sleep(ctx, coordinateEvery) != nil {
			return nil
		}
		at := map[string]int{}
		var updates []berth.NodeCoordinate
		for _, c := range s.coords.Drain() {
			key := c.Node + "\x00" + c.Segment
			if i, ok := at[key]; ok {
				updates[i] = c
				continue
			}
			at[key] = len(updates)
			updates = append(updates, c)
		}
		if len(updates) == 0 {
			continue
		}
		if _, err := s.propose(ctx, &command.Coordinates{Updates: updates}); err != nil && ctx.Err() == nil {
			s.log.Debug("write network coordinates", "err", err)
		}
	}
	return nil
}
