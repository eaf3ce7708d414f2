package dockerapi

import "errors"

// SocketMount gives a container Docker's socket. A mount of the file itself stays with the old socket when dockerd
// creates a new one, and with live-restore the container is not restarted then.
const SocketMount = "/var/run:/var/run:ro"

// ErrStaleSocket says that the socket is such a mount. No later attempt to connect can succeed.
var ErrStaleSocket = errors.New("the socket is mounted as a file, and dockerd has deleted that file: " +
	"restart this container, and to prevent it mount the directory instead (" + SocketMount + ")")
