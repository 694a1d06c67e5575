#!/bin/sh
# Is stored on the host. Each line of /etc/aether/installed names a `path` to delete, a folder whose `content` to delete, or a `user`.
# /etc/aether goes last and by a rename, so that a removal that was cut short can be run again.
## Removes this node and its data.
set -eu
PATH="$PATH:/usr/sbin:/sbin"
# The command asks for each volume, and then passes the flag. `cluster host command` has no room here for the list of list-volumes.sh.
if [ "${1:-}" != --delete-volumes ] && find /var/lib/aether*/volumes/*/ /var/lib/aether/agent/volumes/*/ -mindepth 1 -maxdepth 1 2>/dev/null | grep -v @epoch/ >&2; then
  echo "these files would be deleted too; add --delete-volumes" >&2
  exit 4
fi
. ./remove-workloads.sh
# The unit goes last: a removal that was cut short finds it and goes on.
if [ -e /etc/systemd/system/aetherd-agent.service ]; then
  systemctl disable --quiet --no-reload aetherd-agent.service 2>/dev/null || true
  systemctl reset-failed aetherd-agent.service 2>/dev/null || true
  # The agent has mounted its folder from the data disk, whose content is deleted below.
  # shellcheck disable=SC3013 # Every shell has -ef.
  [ ! /var/lib/aetherd-agent -ef /var/lib/aether/agent ] || umount /var/lib/aetherd-agent
  rm -rf /var/lib/aetherd-agent /etc/systemd/system/aetherd-agent.service.d /etc/systemd/system/aetherd-agent.service
fi
systemctl disable --quiet --no-reload aetherd.service 2>/dev/null || true
systemctl reset-failed aetherd.service 2>/dev/null || true
while read -r kind name; do
  case $kind in
    path) [ "$name" = /etc/aether ] || rm -rf "$name" "$name.new" ;;
    content) [ ! -d "$name" ] || {
      find "$name/" -mindepth 1 -maxdepth 1 ! -name lost+found -exec rm -rf {} +
      find "$name/" -nouser -exec chown -h 0:0 {} +
    } ;;
    user) ! id "$name" >/dev/null 2>&1 || userdel "$name" ;;
  esac
done </etc/aether/installed
systemctl daemon-reload
mv -T /etc/aether /etc/aether.new
rm -rf /etc/aether.new
