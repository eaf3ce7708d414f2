#!/usr/bin/env bash
# Lists the manual and what it links to, below the current directory, for dist.sh.
#
# A user's own files must stay out of a package: an Ansible inventory has the gossip key. Git tells them apart, but not
# in a source archive or another user's checkout, so the patterns are narrow too.
set -euo pipefail
export LC_ALL=C

name='[A-Za-z0-9_-]+' # install.sh splits the list at blanks
patterns="(README|CHANGELOG|CONTRIBUTING|SECURITY)\.md
($name/)+DESIGN\.md
docs(/$name)+\.(md|png|svg)
compose\.yaml
compose(/$name)+(\.(ya?ml|cfg|conf|cnf|sh|md)|/Caddyfile|/Dockerfile|/init\.sql)
packaging/(berth\.(service|yaml)|berth-shutdown\.service)
packaging/(grafana/berth\.json|prometheus/berth\.rules\.yml)
packaging/ansible/(README\.md|inventory\.example\.yml|site\.yml|roles/berth/$name/((main|init|survey)\.yml|berth\.yaml\.j2))"

if ! { [ -e .git ] && git ls-files 2>/dev/null; }; then
	find . \( -path ./build -o -path ./dist -o -name '.?*' \) -prune -o -type f -print | cut -c 3-
fi | grep -Ex "$patterns" | sort -u |
	while read -r file; do if [ -f "$file" ]; then echo "$file"; fi; done
