#!/bin/bash
# docker.sh FILE: makes FILE, a disk that adds Docker, systemd and nft to a guest. Nothing is installed here.
set -euo pipefail
umask 022
PATH=$PATH:/usr/sbin:/sbin
[ ! -f "$1" ] || exit 0
rm -rf "$1.new"
mkdir -p "$1.new"/root/usr/{bin,sbin,lib,lib64}
cd "$1.new"
for folder in bin sbin lib lib64; do ln -s usr/$folder root/$folder; done
libraries=$(apt-get -s -o Dir::State::status=/dev/null -o Dir::Cache::pkgcache= --no-install-recommends install systemd nftables |
  awk '/^Inst lib/ { print $2 }')
apt-get download -qq -o Acquire::Retries=3 docker.io containerd runc systemd nftables $libraries
for package in *.deb; do
  dpkg-deb --fsys-tarfile "$package" | tar -xp -C root --keep-directory-symlink --exclude=./usr/share
done
# systemd is to start nothing but Docker.
rm -rf root/usr/lib/systemd/{system/*.wants,system-generators}
mke2fs -q -t ext4 -O ^has_journal -d root/usr disk 600M
mv disk "$1"
rm -rf "$1.new"
