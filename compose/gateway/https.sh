#!/bin/sh
# The gateway's command under https.yaml. It starts Caddy, and keeps it supplied with the last usable certificate that
# /certs has had. Caddy reads only a checked copy, so it never sees a half-written renewal. The image has no openssl.
set -u
umask 077
domain=$(echo "$GATEWAY_DOMAIN" | tr '[:upper:]' '[:lower:]')
state=/data/gateway
served=$state/served.pem candidate=$state/new/candidate.pem

# fail ends a subshell, whose output is the reason.
fail() {
	echo "$*"
	exit 1
}

hex() { od -An -v -tx1 | tr -d '\n'; }

# leaf prints the first certificate of a PEM file in DER.
leaf() { tr -d '\r' <"$1" | awk '/END CERTIFICATE/ {exit} inside; /BEGIN CERTIFICATE/ {inside = 1}' | base64 -d; }

# has_wildcard looks for a dNSName, which is the tag 0x82, a length and the name.
has_wildcard() { leaf "$1" | hex | grep -q " 82 $(printf %02x $((${#domain} + 2)))$(printf '*.%s' "$domain" | hex)"; }

# has_expired reads the second of two adjacent UTCTimes. Dates from 2050 on have another form, and pass.
has_expired() {
	end=$(leaf "$1" | tr -c '0-9Z' . | grep -Eo '[0-9]{12}Z\.\.[0-9]{12}Z' | head -n 1 | cut -c 16-27)
	[ -n "$end" ] && [ "20$end" -lt "$(date -u +%Y%m%d%H%M%S)" ]
}

# read_pair prints the certificate and its key, under lego's names or else certbot's.
read_pair() {
	case $domain in *[!a-z0-9.-]*) fail "write GATEWAY_DOMAIN like apps.example.com, without a wildcard or a scheme" ;; esac
	[ -d /certs ] || fail "GATEWAY_CERTS is a file: name its directory"
	cd /certs 2>/dev/null || fail "cannot open GATEWAY_CERTS: let the container's user read that directory"
	for cert in "_.$domain.crt" "$domain.crt" "live/$domain/fullchain.pem" fullchain.pem; do
		[ -e "$cert" ] || [ -L "$cert" ] || continue
		case $cert in
		*.crt) key=${cert%.crt}.key ;;
		*) key=${cert%fullchain.pem}privkey.pem ;;
		esac
		[ -e "$cert" ] || fail "$cert links to a file outside GATEWAY_CERTS: name a directory that has both, for certbot /etc/letsencrypt"
		[ -e "$key" ] || fail "$cert has no key: put $key beside it"
		pair=$(cat "$cert" && echo && cat "$key") 2>/dev/null || fail "cannot read $cert or $key: let the container's user read both"
		printf '%s\n' "$pair"
		return
	done
	fail "GATEWAY_CERTS has none of _.$domain.crt, $domain.crt, live/$domain/fullchain.pem and fullchain.pem:" \
		"get a certificate for *.$domain, or correct GATEWAY_CERTS or GATEWAY_DOMAIN in .env"
}

# update replaces the served copy if /certs has another pair that is usable. It prints what the log should say.
update() {
	pair=$(read_pair) || fail "$pair"
	printf '%s\n' "$pair" | cmp -s - $served || accept "$pair"
	! has_expired $served || fail "the certificate has expired: renew it"
	echo "serving the certificate for *.$domain, SHA-256 $(leaf $served | sha256sum | cut -c 1-16)"
}

accept() { # PEM
	printf '%s\n' "$1" >$candidate || fail "cannot write $candidate: free some disk space"
	# Caddy would pass over a truncated intermediate certificate.
	[ "$(grep -c '^-' $candidate)" = $((2 * $(grep -c '^-----END .*-----' $candidate))) ] ||
		fail "the certificate or its key is incomplete: copy both again"
	log=$(caddy validate --config $state/validate.json 2>&1) ||
		fail "the certificate and its key are not a pair in unencrypted PEM: copy both again (${log##*: })"
	has_wildcard $candidate || fail "the certificate is not for *.$domain: get one for that name, or correct GATEWAY_DOMAIN in .env"
	! has_expired $candidate || fail "the certificate has expired: renew it"
	mv $candidate $served || fail "cannot write $served"
}

# poll logs each result once.
poll() {
	result=$(update) || result="error: $result"
	[ "$result" = "${logged:-}" ] || echo "gateway: $result" >&2
	logged=$result
}

mkdir -p $state/new || exit
echo '{"apps": {"tls": {"disable_ocsp_stapling": true, "certificates": {"load_folders": ["'$state/new'"]}}}}' >$state/validate.json
# The copy outlasts a restart. In a volume, it may be that of a former domain.
[ ! -e $served ] || has_wildcard $served || rm $served
poll
[ -e $served ] || exit 1
while sleep 5; do poll; done &

GATEWAY_SECRET=$(head -c 16 /dev/urandom | hex | tr -d ' ')
export GATEWAY_SECRET GATEWAY_SCHEME=https
exec caddy run --config /etc/caddy/Caddyfile --adapter caddyfile
