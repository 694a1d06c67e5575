# Runs the workload's command in a guest, prints its exit code on the console, and powers the guest off.

: "${exit_line?}" "${power_off?}"
exec </dev/null >/dev/console 2>&1
cd / || exit
set -- "${command?}"
sh -c 'echo $$ >/run/aether/pid; . /run/aether/environment; exec "$@"' sh "$@"
code=$?
# This keeps kernel messages out of the middle of the exit line.
dmesg -n 1
echo "$exit_line$code"
rm /run/aether/pid
[ -e /run/aether/stopping ] || $power_off
