# shellcheck shell=bash
# The official image or its stand-in. TestStacks has built the stack's other images.
HAPROXY_IMAGE=$(scripts/test/standin.sh haproxy)
export HAPROXY_IMAGE
