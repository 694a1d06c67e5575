#!/bin/bash
# drbd.sh FILE: makes FILE, an archive that adds DRBD's programs and ping to a guest. The modules are in its kernel. Nothing is installed here.
set -euo pipefail
umask 022
[ ! -f "$1" ] || exit 0
rm -rf "$1.new"
mkdir -p "$1.new"/root/usr/{bin,sbin,lib}
cd "$1.new"
for folder in bin sbin lib; do ln -s usr/$folder root/$folder; done
apt-get download -qq -o Acquire::Retries=3 drbd-utils iputils-ping libcap2 libidn2-0 libunistring2
for package in *.deb; do
  dpkg-deb --fsys-tarfile "$package" | tar -xp -C root --keep-directory-symlink --exclude=./usr/share
done
tar -cf archive -C root usr etc
mv archive "$1"
rm -rf "$1.new"
