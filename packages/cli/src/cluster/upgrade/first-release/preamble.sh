# The start of each script that upgrades a member of 0.1.0.
# Root writes nothing into the folder that the daemon owns. AETHER_ROOT is for tests, as in the machine's start script.
# shellcheck disable=SC2034 # The scripts that follow use the variables.

set -eu
umask 022
cd /
PATH=$PATH:/usr/sbin:/sbin
root=${AETHER_ROOT:-}
home=$root/opt/aether
releases=$root/var/lib/aether/data/releases
as_daemon() { if [ -z "$root" ]; then runuser -u aether -- "$@"; else "$@"; fi; }
fail() { echo "$*" >&2; exit 1; }
exec 9<"$(dirname "$home")"
flock 9
