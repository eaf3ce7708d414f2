# shellcheck shell=bash
# The official image or its stand-in. TestStacks has built the stack's other images.
NGINX_IMAGE=$(scripts/test/standin.sh nginx)
export NGINX_IMAGE
