#!/bin/sh
# The go command for builds of the releases up to 0.6.0. They were compiled with Go 1.26, and these settings select its
# HTTP/2 and its JSON. Without them such a build loses requests at a stop and words errors as no release did.
GOEXPERIMENT=nojsonv2 GOFLAGS="${GOFLAGS:-} -tags=http2legacy" exec go "$@"
