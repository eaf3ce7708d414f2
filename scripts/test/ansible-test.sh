#!/usr/bin/env bash
# Runs packaging/ansible against containers with systemd. First it makes, grows and repairs a new cluster. Then it takes
# over one that the role and the package of 0.3.0 have made, which are built from the git history.
set -euo pipefail
cd "$(dirname "$0")/../.."
command -v ansible-playbook >/dev/null || { echo "ansible-test: needs Ansible: apt-get install ansible" >&2; exit 1; }
work=$(mktemp -d)
hosts="server1 server2 server3 client1 client2"
cleanup() {
	for h in $hosts; do docker rm -f "berth-stack-$h" >/dev/null 2>&1 || true; done
	docker network rm berth-stack-ansible >/dev/null 2>&1 || true
	rm -rf "$work"
}
trap cleanup EXIT
scripts/test/debian-image.sh
docker network create berth-stack-ansible >/dev/null

fresh() { # HOST...
	for h in "$@"; do scripts/test/systemd-container.sh "berth-stack-$h" --network berth-stack-ansible; done
}
inventory() { # SERVERS CLIENTS [VARIABLE...]
	{
		printf '%s\n' '[all:vars]' ansible_connection=community.docker.docker ansible_python_interpreter=/usr/bin/python3 \
			"${@:3}" '[berth_servers]'
		for h in $1; do echo "berth-stack-$h"; done
		echo '[berth_clients]'
		for h in $2; do echo "berth-stack-$h"; done
	} >"$work/inventory"
}
fail() {
	tail -n 60 "$work/log" | cut -c 1-400
	echo "FAILED: $1"
	exit 1
}
export ANSIBLE_NOCOLOR=1 ANSIBLE_HOST_KEY_CHECKING=0 ANSIBLE_LOCAL_TEMP=$work/local ANSIBLE_PIPELINING=1
export ANSIBLE_INJECT_FACT_VARS=0 # as in later releases of ansible-core
site=packaging/ansible/site.yml
try() { ansible-playbook -i "$work/inventory" "$site" "$@" >"$work/log" 2>&1; }
play() { try "$@" || fail "the playbook"; }
on() { docker exec "berth-stack-$1" "${@:2}"; }
ok() { # WHAT COMMAND...: within ten seconds
	for _ in $(seq 20); do
		if "${@:2}" >/dev/null; then echo "ok  $1" && return; fi
		sleep 0.5
	done
	fail "$1"
}
not() { ! "$@"; }
logged() { grep -qE "$1" "$work/log"; }
cluster() { # HOST MEMBERS VOTERS
	[ "$(on "$1" berth members -status alive | tail -n +2 | wc -l)" = "$2" ] &&
		[ "$(on "$1" berth operator raft list-peers | grep -c ' true ')" = "$3" ]
}
anonymous_write() { on "$1" runuser -u nobody -- berth kv put anonymous yes 2>&1; }
denied() { [[ $(anonymous_write "$1") = *"ermission denied"* ]]; }
kept() { [ "$(on "$1" berth kv get kept)" = yes ]; }
# A server that takes its turn alone has a run of the task to itself.
in_turn() { [ "$(grep -A1 "$1" "$work/log" | grep -c '^changed: .berth-stack-server')" = 3 ]; }

ansible-playbook --syntax-check -i packaging/ansible/inventory.example.yml $site >/dev/null
echo "ok  syntax"
servers="server1 server2 server3"
fresh server1 server2 server3 client1 client2
inventory "$servers" client1
ok "a client alone starts no cluster" not try --limit berth-stack-client1
ok "and says why" logged 'No server that Ansible reaches has a cluster'
play -vvv
ok "one cluster: three voters and a client" cluster server1 4 3
ok "with certificates" on client1 test -s /var/lib/berth/credentials.json
ok "and ACLs" denied client1
ok "no token is in Ansible's log" not logged berthjoin_
ok "or in the journal" on client1 sh -c '! journalctl | grep berthjoin_'
ok "or still valid" on server1 sh -c 'berth join-token list >/tmp/list && ! grep Ansible /tmp/list'
play
ok "a second run changes nothing" not logged 'changed=[1-9]'

inventory "$servers" "client1 client2" "berth_datacenter=other"
ok "a join that is refused fails" not try --limit berth-stack-client2
ok "and says why" logged 'sets datacenter to other'
inventory "$servers" "client1 client2"
printf '%s\n' '[berth_servers]' 'berth-stack-server1 ansible_host=berth-stack-gone' >>"$work/inventory"
play --limit berth-stack-client2
ok "a host is added with --limit, while Ansible cannot reach the first server" cluster server2 5 3

on server2 berth kv put kept yes >/dev/null
fresh server1
inventory "$servers" "client1 client2"
play --limit berth-stack-server1
ok "a first server that is installed anew joins the others" cluster server1 5 3
ok "and has their data" kept server1
inventory "$servers" "client1 client2" "berth_config={'log_level': 'debug'}"
play --limit berth_servers
ok "a change restarts one server after another" in_turn 'HANDLER .berth : Restart berth'
ok "and reaches them" on server3 grep -q debug /etc/berth/berth.yaml
inventory "$servers client1 client2" ""
play --limit 'berth-stack-client*'
ok "clients become servers" cluster server1 5 5

old=$work/0.3.0
mkdir "$old"
git archive 4f92454 | tar -x -C "$old"
env -u MAKEFLAGS make -s -C "$old" deb GO="$PWD/scripts/test/go-as-released.sh" GZIP_LEVEL=0 >"$work/log" 2>&1 ||
	fail "the package of 0.3.0"
old_deb=$(echo "$old"/dist/*.deb)
fresh server1 server2 server3 client1 client2
inventory "$servers" client1 "berth_deb=$old_deb"
ANSIBLE_INJECT_FACT_VARS=1 site=$old/$site play
on server1 berth kv put kept yes >/dev/null
play
ok "a cluster of the role of 0.3.0 is not changed" not logged 'changed=[1-9]'
inventory "$servers" "client1 client2"
play
ok "a new package upgrades one server after another" in_turn 'TASK .berth : The package, installed'
ok "to this version" on server3 sh -c "berth version | grep -F 'v$(cat internal/version/VERSION)'"
ok "a new host joins that cluster" cluster client2 5 3
ok "which has its data" kept client2
ok "and still needs no token" anonymous_write client2

fresh server1 client1
inventory server1 client1 "berth_encrypt=$(bin/berth keygen)"
play
ok "an inventory with a key gives a cluster" cluster client1 2 1
ok "with that key, and without berth init" on client1 sh -c 'grep ^encrypt: /etc/berth/berth.yaml && ! test -e /etc/berth/zz-init.yaml'
