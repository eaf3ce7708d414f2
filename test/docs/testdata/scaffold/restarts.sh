# shellcheck shell=bash
# The service that the reader has deployed.
echo 'services: [{name: web, port: 8080}]' >/etc/berth/web.yaml
