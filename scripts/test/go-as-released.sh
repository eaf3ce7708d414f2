#!/bin/sh
# The go command for builds of the releases up to 0.6.0. They were compiled with Go 1.26, and the tag selects the HTTP/2
# that they had. Without it such a build loses requests at a stop.
# Their JSON errors still have the words of Go 1.27: the other implementation does not compile with their libraries.
GOFLAGS="${GOFLAGS:-} -tags=http2legacy" exec go "$@"
