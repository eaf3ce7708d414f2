# shellcheck shell=bash
# The image that stands for the reader's application.
scripts/demo/webapp.sh berth-webapp
