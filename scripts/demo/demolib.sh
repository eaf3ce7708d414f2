# How the demos talk and wait; sourced by them. Starts nothing.

bold= dim= off=
if [ -t 1 ] && [ -z "${NO_COLOR:-}" ]; then bold=$'\e[1m' dim=$'\e[2m' off=$'\e[0m'; fi
doing= # the step, and what it has waited for in vain
step() { doing=$*; printf '\n%s%s%s\n' "$bold" "$*" "$off"; }
# failed_at: ends the output of a failed demo, where the logs before it cannot hide it.
failed_at() { printf '\nThe demo failed at %s\n' "$doing"; }
say() { printf '%s\n' "$*"; }
run() { printf '%s$ %s%s\n' "$dim" "$*" "$off"; "$@"; }
# quietly COMMAND...: what the command says is shown only when it fails.
quietly() {
	local said
	said=$("$@" 2>&1) || { printf 'failed: %s\n%s\n' "$*" "$said" >&2; return 1; }
}
# look ADDRESS: leads to the web interface, and waits where somebody can look at it.
look() {
	say "  Open http://$1/ui/ in a browser on this machine: it shows what follows while it happens."
	if [ -t 0 ] && [ -t 1 ]; then read -rp "  Press Enter to go on. " _; fi
}
ms() { echo $((($(date +%s%N) - $1) / 1000000)); }

# until_ok WHAT COMMAND...: tries until the command succeeds, and says how long it took. Only what hangs exceeds
# the limit, however busy the machine is.
until_ok() {
	local limit=120 what=$1 start took
	shift
	start=$(date +%s%N)
	until "$@" >/dev/null 2>&1; do
		took=$(ms "$start")
		if [ "$took" -gt $((limit * 1000)) ]; then
			echo "not within ${limit} s: $what" >&2
			doing+=" (not within ${limit} s: $what)"
			return 1
		fi
		if [ "$took" -lt 1000 ]; then sleep 0.05; else sleep 0.3; fi # what takes long needs the processors itself
	done
	say "  $what: after $(ms "$start") ms"
}

# use_compose PROJECT FILE: sets the command `compose`, of whichever version is installed.
use_compose() {
	if docker compose version >/dev/null 2>&1; then compose=(docker compose); else compose=(docker-compose); fi
	compose+=(-p "$1" -f "$2")
}
