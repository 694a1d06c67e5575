#!/bin/sh
# Starts a command of an unpacked release with the Node beside it, also through a link.
# On a host without libatomic.so.1 it first installs the release's own packages of it, so that the host needs no package source.
: "${aether_command?}"
bin=$(dirname "$(readlink -f "$0")")
/sbin/ldconfig -p | grep -q libatomic.so.1 || (
  [ "$(id -u)" = 0 ] || { echo "Node needs libatomic.so.1; install it with: sudo $0 --version"; exit 1; }
  echo "installing libatomic1, which Node needs"
  PATH=$PATH:/usr/sbin:/sbin
  # This fails on a host with newer packages of GCC than these. Its own package source is then asked.
  DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1 apt-get -qq --no-remove install "${bin%/bin}"/packages/*.deb >/dev/null
  eval "${node_library?}"
) </dev/null >&2 || exit
exec "$bin/node" "${bin%/bin}/$aether_command.js" "$@"
