#!/bin/sh
# Brings up aetherd. Without an argument it makes the user, gives it the join file and starts the unit. The unit first runs `start.sh
# bundle`, which fetches and unpacks the bundle, so that a machine whose first start was cut short goes on at the next.
# For tests, AETHER_ROOT puts all paths below that folder, and no user is made. AETHER_RETRY_S is the seconds between two tries to fetch.
# Providers recognise an attempt by the digest of its user data, so only the comments of this file may change.
set -eu
umask 022
root=${AETHER_ROOT:-}
# shellcheck disable=SC2034 # The parts use it.
home=$root/opt/aether
eval "${bundle_function?}"

if [ "${1:-}" = bundle ]; then
  bundle
  exit
fi
eval "${run_any_release?}"
if [ -z "$root" ]; then
  id aether >/dev/null 2>&1 || useradd --system --home-dir /var/lib/aether --shell /usr/sbin/nologin aether
  eval "${give_join_file?}"
fi
systemctl daemon-reload
systemctl enable aetherd.service
systemctl start --no-block aetherd.service
