package kvlock

import (
	"context"

	"berth/internal/apitypes"
	"berth/internal/client"
)

// mutex is the recipe for one holder, whose session acquires the key.
type mutex struct {
	cfg Config
	kv  client.KV
	key string
}

func (m mutex) try(ctx context.Context, session string) (bool, uint64, error) {
	entries, next, err := m.kv.Wait(ctx, m.key, false, 0)
	switch {
	case err != nil:
		return false, 0, err
	case len(entries) == 0:
	case entries[0].Flags != apitypes.MutexFlag:
		return false, 0, errNotALock
	case entries[0].Session != "":
		return entries[0].Session == session, next, nil
	}
	held, err := m.cfg.claim(ctx, m.key, apitypes.MutexFlag, session)
	return held, next, err
}

func (m mutex) holds(ctx context.Context, session string, index uint64) (bool, uint64, error) {
	entries, next, err := m.kv.Wait(ctx, m.key, false, index)
	return len(entries) > 0 && entries[0].Session == session, next, err
}

func (m mutex) release(ctx context.Context, session string) error {
	released, err := m.kv.Put(ctx, m.key, nil, client.PutOptions{Flags: apitypes.MutexFlag, Release: session})
	if err != nil {
		return err
	}
	entries, _, err := m.kv.Wait(ctx, m.key, false, 0)
	if len(entries) == 0 || entries[0].Session != "" {
		return err
	}
	noted, _ := apitypes.ReadLeaseNote(entries[0].Value)
	justReleased := released && noted == ""
	if noted == session || justReleased {
		_, err = m.kv.Delete(ctx, m.key, client.DeleteOptions{CAS: &entries[0].ModifyIndex})
	}
	return err
}
