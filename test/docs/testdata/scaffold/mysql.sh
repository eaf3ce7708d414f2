# shellcheck shell=bash
# The official image or its stand-in. TestStacks has built the stack's other images.
MARIADB_IMAGE=$(scripts/test/standin.sh mariadb)
export MARIADB_IMAGE
