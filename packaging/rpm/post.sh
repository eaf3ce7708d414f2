#!/bin/sh
# $1 is the number of versions that are installed now.
if [ "$1" = 1 ]; then
	/usr/share/berth/service.sh install /usr
else
	/usr/share/berth/service.sh upgrade /usr
fi
