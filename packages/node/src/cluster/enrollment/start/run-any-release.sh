# `start.sh run`, as the unit's user: asks `aetherd --help` whether it knows --join, and else converts the join file to version 1. Every
# aetherd reads version 1, so it does no harm if --help fails.
# Providers recognise an attempt by the digest of its user data, so only the comments of this file may change.
# shellcheck disable=SC2154 # It is a part of start.sh, which sets variables.

if [ "${1:-}" = run ]; then
  set -- "$home/bin/node" --max-semi-space-size=16 "$home/aetherd.js"
  case $("$@" --help </dev/null || true) in *--join*) exec "$@" --join "$root/etc/aether/join.json" ;; esac
  older=$root/var/lib/aether/join-v1.json
  if [ ! -s "$older" ]; then
    (umask 077 && sed 's/"version":2/"version":1/; s/"token":/"ticket":/' "$root/etc/aether/join.json" >"$older")
    sync "$older"
  fi
  exec "$@" --birth "$older"
fi
