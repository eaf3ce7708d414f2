package enroll

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"net"
	"net/netip"
	"time"

	"berth/internal/host/hostnet"
)

const (
	pingTries   = 3
	pingTimeout = 700 * time.Millisecond
)

// Ping is an encrypted gossip packet that any member acknowledges. With it a host checks the servers' UDP ports
// before it is given the gossip key. The host cannot read the acknowledgement, and need not.
type Ping []byte

// NewPing encrypts a ping as memberlist does, which has no API for that.
func NewPing(gossipKey []byte) (Ping, error) {
	const (
		encryptionVersion = 1
		// The message type 0, and {"SeqNo": 1} in MessagePack. Without an address in it, the source gets the response.
		message = "\x00\x81\xa5SeqNo\x01"
	)
	gcm, err := newGCM(gossipKey)
	if err != nil {
		return nil, err
	}
	return gcm.Seal([]byte{encryptionVersion}, nil, []byte(message), nil), nil
}

func newGCM(key []byte) (cipher.AEAD, error) {
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}

// EncryptedWith reports whether a key that the host has already is the cluster's.
func (p Ping) EncryptedWith(gossipKey []byte) bool {
	gcm, err := newGCM(gossipKey)
	if err != nil || len(p) == 0 {
		return false
	}
	_, err = gcm.Open(nil, nil, p[1:], nil)
	return err == nil
}

// Reaches reports whether the agent at addr responds.
func (p Ping) Reaches(ctx context.Context, addr netip.AddrPort) bool {
	// The socket is not connected, because a server with several addresses may respond from another one.
	conn, err := hostnet.Toward(addr.Addr()).ListenPacket(ctx, "udp", ":0")
	if err != nil {
		return false
	}
	defer func() { _ = conn.Close() }()
	for try := 0; try < pingTries && ctx.Err() == nil; try++ {
		if _, err := conn.WriteTo(p, net.UDPAddrFromAddrPort(addr)); err != nil {
			return false
		}
		_ = conn.SetReadDeadline(time.Now().Add(pingTimeout)) // it is open
		if _, _, err := conn.ReadFrom(make([]byte, 1)); err == nil {
			return true
		}
	}
	return false
}
