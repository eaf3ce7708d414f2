package model

import (
	"net/http"

	"berth/httpapi/internal/web"
)

// HiddenSecret stands for a secret that the client may not see.
const HiddenSecret = "<hidden>"

// ErrACLDisabled returns the error of an endpoint that needs ACLs while they are off.
func ErrACLDisabled() error { return web.StatusError(http.StatusUnauthorized, "ACL support disabled") }
