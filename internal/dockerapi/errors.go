package dockerapi

import (
	"context"
	"regexp"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/system"
	"github.com/docker/docker/client"

	"berth/internal/backoff"
)

// ServerErrorWait is how long a client waits for an engine's errors to pass, before it does without optional details.
const ServerErrorWait = 10 * time.Second

// Final reports whether repeating a request would change nothing. It names those errors because the library has no
// class for 502 and 504.
func Final(err error) bool {
	return err == nil || errdefs.IsNotFound(err) || errdefs.IsPermissionDenied(err) || errdefs.IsUnauthorized(err)
}

// socketRequest matches the request in the library's errors, whose URL has the socket's path for a host.
var socketRequest = regexp.MustCompile(`(?:error during connect: )?\w+ "http://%2F[^"]*": |http://%2F[^/"]*`)

// Readable returns err, which is not nil, without that request.
func Readable(err error) error { return readable{err} }

type readable struct{ error }

func (r readable) Unwrap() error { return r.error }

func (r readable) Error() string {
	return socketRequest.ReplaceAllString(r.error.Error(), "")
}

// Info requests /info, and repeats that after a server error.
func Info(ctx context.Context, engine *client.Client) (system.Info, error) {
	var pause backoff.Backoff
	for began := time.Now(); ; {
		info, err := engine.Info(ctx)
		if Final(err) || client.IsErrConnectionFailed(err) || time.Since(began) > ServerErrorWait || pause.Wait(ctx) != nil {
			return info, err
		}
	}
}
