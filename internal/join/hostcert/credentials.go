package hostcert

import (
	"encoding/json"
	"errors"
	"log/slog"

	"berth/internal/datadir"
	"berth/internal/text/textfile"
)

// Grant is what a server gives a host.
type Grant struct {
	Certificate []byte  `json:",omitempty"`
	Roster      *Roster `json:",omitempty"`
}

// Credentials are all that a host needs to take part in its cluster.
type Credentials struct {
	Key Key // never leaves the host
	Grant

	Readmitted []PublicKey `json:",omitempty"` // see Adopt
}

// ErrNotAServer refuses a server's configuration on a host with a client's credentials.
var ErrNotAServer = errors.New("this host has a client's certificate, so it cannot be a server: remove `server: true`, " +
	"or run `berth init -join TOKEN -server` with a token of `berth join-token create`")

// Found returns the credentials of the first server of a new cluster.
func Found(id Identity, gossipKey string) (*Credentials, error) {
	r, err := NewRoster([]string{gossipKey})
	if err != nil {
		return nil, err
	}
	c := &Credentials{Key: NewKey()}
	if err := r.List(Host{Identity: id, Key: c.Key.Public()}, false); err != nil {
		return nil, err
	}
	c.Grant, err = r.Issue(id, c.Key.Public())
	return c, err
}

// Load reads the credentials of a data directory. It returns nil if there are none. log may be nil.
func Load(dataDir string, log *slog.Logger) (*Credentials, error) {
	c := new(Credentials)
	ok, err := datadir.Credentials.In(dataDir).Load(log, func(body []byte) error {
		if err := json.Unmarshal(textfile.Plain(body), c); err != nil {
			return err
		}
		_, err := NewTrust(*c)
		return err
	})
	if !ok {
		return nil, err
	}
	return c, nil
}

func (c *Credentials) encode() []byte {
	text, _ := json.Marshal(struct { // strings, numbers and bytes cannot fail
		Version uint64
		*Credentials
	}{datadir.Credentials.Version, c})
	return text
}

// Save replaces the credentials of a data directory.
func (c *Credentials) Save(dataDir string) error {
	return datadir.Credentials.In(dataDir).Write(c.encode())
}
