# shellcheck shell=bash
# The official image or its stand-in. TestStacks has built the stack's other images.
CADDY_IMAGE=$(scripts/test/standin.sh caddy)
export CADDY_IMAGE
