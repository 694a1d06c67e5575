# The start of each script that upgrades an agent of 0.5.0 or older. $1 is the node's name.
# An address may lead to another machine, so the agent there must have the name. AETHER_ROOT is for tests.

set -eu
umask 022
cd /
root=${AETHER_ROOT:-}
home=$root/opt/aether
fail() { echo "$*" >&2; exit 1; }
is_in() { grep -qsF "\"name\":\"$2\"" "$root$1/agent.json"; }
if is_in /var/lib/aether "$1"; then unit=aetherd.service
elif is_in /var/lib/aether-agent "$1"; then unit=aether-agent.service
else fail "the agent of $1 is not on this machine"; fi
systemctl cat $unit | grep -q '^ExecStart=/opt/aether/' || fail "its agent does not run from /opt/aether"
. ./lock.sh
