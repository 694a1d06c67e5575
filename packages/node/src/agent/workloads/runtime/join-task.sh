# Runs a command in a task's cgroups. Arguments: PID START CGROUP… -- COMMAND…, where the first two are empty unless the task is a singleton.
# It runs in the workload's environment, so its variables must not have names that a workload uses.

aether_pid=$1
aether_start=$2
shift 2
while [ "$1" != -- ]; do
  echo 0 >"$1/cgroup.procs" || exit 125
  shift
done
shift
umask 022
# A singleton must still run after the command has joined its cgroups. Only then is the command sure to be killed with it.
[ -z "$aether_pid" ] || (
  . ./lives.sh
  lives "$aether_pid" "$aether_start"
) 2>/dev/null || exit 125
exec "$@"
