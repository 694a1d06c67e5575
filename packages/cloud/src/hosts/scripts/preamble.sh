# The start of every script that runs as root on a host.

set -eu
umask 022
cd /
export LC_ALL=C PATH="$PATH:/usr/sbin:/sbin"
fail() { echo "$*" >&2; exit 1; }
has_bundle() { [ -x /opt/aether/bin/node ] && [ -f /opt/aether/aetherd.js ]; }
