# shellcheck shell=bash
# The key that the reader carries from host to host.
export KEY=pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s=
# The clients are set up to join server-1, and client-2 has another key.
if [ "$(hostname)" != server-1 ]; then
	echo '{server: false, bootstrap_expect: 0, retry_join: [server-1]}' >/etc/berth/client.yaml
fi
if [ "$(hostname)" = client-2 ]; then
	echo "encrypt: $(berth keygen)" >/etc/berth/key.yaml
fi
# The API is open to the network.
echo 'addresses: {http: 0.0.0.0}' >/etc/berth/api.yaml
