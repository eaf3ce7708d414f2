package store

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"berth"
	"berth/internal/backoff"
	"berth/internal/signal"
	"berth/store/command"
	"berth/store/internal/coordinates"
	"berth/store/internal/reads"
)

const (
	coordinateEvery = 5 * time.Second // a server looks at what it has collected
	coordinateBatch = 640             // at most in that time, and in one log entry
	coordinateRate  = 64              // updates per second that all agents together may send
	coordinateMin   = 15 * time.Second
)

// Coordinate is this agent's position in the LAN; nil when coordinates are off.
func (s *Store) Coordinate() *berth.Coordinate { return s.directory.LAN.Coordinate() }

// sendCoordinates sends this agent's position to the leader at intervals, which are longer in larger clusters.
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
		if c == nil {
			continue
		}
		update := coordinates.Update{NodeCoordinate: berth.NodeCoordinate{Node: s.cfg.NodeName, Coord: c}, Measured: true}
		err := s.withServer(ctx, true, func(ctx context.Context, to peer) error { return to.updateCoordinate(ctx, update) })
		if err != nil && ctx.Err() == nil {
			s.log.Debug("send network coordinate", "err", err)
		}
	}
}

// writeCoordinates puts the positions that this server collected into the catalog, when they are due.
func (s *server) writeCoordinates(ctx context.Context) error {
	batch := coordinates.NewBatch()
	for signal.Await(ctx, s.coords.Wake()) {
		if backoff.Sleep(ctx, coordinateEvery) != nil {
			return nil
		}
		catalog := s.state().Read()
		for _, update := range s.coords.Drain() {
			// An unknown node never gets a stored coordinate, so each of its reports would be due.
			if _, node := catalog.Node(nil, update.Node); node != nil || !update.Measured {
				batch.Add(update)
			}
		}
		due := batch.TakeDue(reads.StoredCoordinates(catalog))
		for updates := range slices.Chunk(due, coordinateBatch) {
			if _, err := s.propose(ctx, &command.Coordinates{Updates: updates}); err != nil && ctx.Err() == nil {
				s.log.Debug("write network coordinates", "err", err)
			}
		}
	}
	return nil
}
