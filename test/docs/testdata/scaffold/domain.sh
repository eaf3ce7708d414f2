# shellcheck shell=bash
# A host without berth, whose application has a route at its proxy. The example server stands for that proxy.
scripts/demo/webapp.sh berth-webapp
docker run -d --name traefik -p 443:8080 berth-webapp 8080
# shellcheck disable=SC2016
docker run -d --name wiki -l 'traefik.http.routers.wiki.rule=Host(`wiki.example.com`)' berth-webapp 8080

# The reader leaves an agent running in another terminal.
work=$(mktemp -d)
berth() {
	if [ "$1" = agent ]; then
		command berth "$@" >"$work/agent.log" 2>&1 &
	else
		command berth "$@"
	fi
}
