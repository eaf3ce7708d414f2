# shellcheck shell=bash
# The official image or its stand-in. TestStacks has built the stack's other images.
TRAEFIK_IMAGE=$(scripts/test/standin.sh traefik)
export TRAEFIK_IMAGE
