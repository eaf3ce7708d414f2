# shellcheck shell=bash
# Three servers that are secured as `berth init` does it.
cat >/etc/berth/zz-init.yaml <<END
bootstrap_expect: 3
retry_join: [server-1, server-2, server-3]
encrypt: pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s=
acl: {enabled: true, default_policy: deny, root_cli: true}
END
# Two instances of a service on the first.
if [ "$(hostname)" = server-1 ]; then
	echo 'services: [{name: shop, id: shop-1, port: 8001}, {name: shop, id: shop-2, port: 8002}]' \
		>/etc/berth/shop.yaml
fi
# The client that the page retires.
if [ "$(hostname)" = app-1 ]; then
	sed -i 's/^bootstrap_expect: 3/bootstrap_expect: 0\nserver: false/' /etc/berth/zz-init.yaml
fi
