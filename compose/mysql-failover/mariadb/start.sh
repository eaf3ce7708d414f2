#!/bin/sh
# Starts a MariaDB server that can replicate. It is read-only until the controller promotes it, so
# that a crashed primary accepts no write when it returns. Arguments go to mariadbd.
set -eu
data=/var/lib/mysql
small=--innodb-log-file-size=8M
if [ ! -d $data/mysql ]; then
	mariadb-install-db --no-defaults --datadir=$data --skip-test-db --skip-name-resolve $small
fi
exec mariadbd --no-defaults --datadir=$data --skip-name-resolve $small --init-file=/demo/init.sql \
	--read-only=1 --log-bin=binlog --relay-log=relay --log-slave-updates --gtid-strict-mode=1 "$@"
