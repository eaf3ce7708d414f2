#!/usr/bin/env bash
# Builds berth-failover-mariadb, the last stage of compose/mysql-failover/Dockerfile, from the
# local Go toolchain. Prints its name.
set -euo pipefail
cd "$(dirname "$0")/../.."
image=berth-failover-mariadb
base=${MARIADB_IMAGE:-$(scripts/test/standin.sh mariadb)}
dir=build/image/$image
mkdir -p $dir
CGO_ENABLED=0 go build -trimpath -ldflags '-s -w' -o $dir/failover ./compose/mysql-failover/failover
{
	echo "FROM $base"
	sed -e '1,/ AS failover$/d' -e 's|--from=build /||' compose/mysql-failover/Dockerfile
} >$dir/Dockerfile
scripts/packaging/dockerbuild.sh $image $dir
echo $image
