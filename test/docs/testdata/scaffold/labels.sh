# shellcheck shell=bash
# The image that stands for the reader's application.
docker image inspect berth-webapp >/dev/null 2>&1 || scripts/demo/webapp.sh berth-webapp
