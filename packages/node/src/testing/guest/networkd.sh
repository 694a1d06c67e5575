#!/bin/bash
# networkd.sh FILE: makes FILE, an archive that adds systemd-networkd to a guest, with its libraries in /opt/networkd. Nothing is installed here.
set -euo pipefail
umask 022
[ ! -f "$1" ] || exit 0
rm -rf "$1.new"
mkdir -p "$1.new"/{all,opt/networkd}
cd "$1.new"
libraries=$(apt-get -s -o Dir::State::status=/dev/null -o Dir::Cache::pkgcache= --no-install-recommends install systemd |
  awk '/^Inst lib/ && $2 != "libc6" { print $2 }')
apt-get download -qq -o Acquire::Retries=3 systemd $libraries
for package in *.deb; do dpkg-deb -x "$package" all; done
find all -type f -name systemd-networkd -exec cp {} opt/networkd \;
folders=$(find "$PWD/all" -name '*.so*' -printf '%h\n' | sort -u | paste -sd:)
cp $(LD_LIBRARY_PATH=$folders ldd opt/networkd/systemd-networkd | grep -o "$PWD/all/[^ ]*") opt/networkd
tar -cf archive opt
mv archive "$1"
rm -rf "$1.new"
