#!/bin/sh
# Starts a command of an unpacked release with the Node beside it, also through a link.
: "${aether_command?}"
bin=$(dirname "$(readlink -f "$0")")
exec "$bin/node" "${bin%/bin}/$aether_command.js" "$@"
