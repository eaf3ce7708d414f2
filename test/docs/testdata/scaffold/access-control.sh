# shellcheck shell=bash
# A cluster with a key and without ACLs.
echo "encrypt: $(berth keygen)" >/etc/berth/key.yaml
