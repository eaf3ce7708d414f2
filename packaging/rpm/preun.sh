#!/bin/sh
# $1 is the number of versions that will remain.
if [ "$1" = 0 ]; then
	/usr/share/berth/service.sh remove /usr
fi
