# shellcheck shell=bash
# Three servers with a key and ACLs, and without host certificates.
cat >/etc/berth/zz-init.yaml <<END
bootstrap_expect: 3
retry_join: [server-1, server-2, server-3]
encrypt: pUqJrVyVRj5jsiYEkM/tFQYfWyJIv4s3XkvDwy7Cu5s=
acl: {enabled: true, default_policy: deny, root_cli: true}
END
