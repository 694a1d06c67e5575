# Runs a helper for as long as it is wanted, also without an agent. The guard leads a process group, in the helper's run folder.
#
#   once DATA_DIR COMMAND…                      kills the helper when the agent's data folder is gone, since no agent would ever end it
#   leased DATA_DIR COMMAND…                    also kills it when its lease ends
#   restart DATA_DIR COMMAND…                   starts it again whenever it exits, until that folder is gone
#   address PID START ADDRESS DEVICE COMMAND…   ends keepalived when that process, the proxy's guard, has ended

. ../workloads/runtime/lives.sh

# The file `lease` holds the end of the lease in hundredths of a second since the boot, like /proc/uptime without its point.
has_lease() {
  [ "$policy" = leased ] || return 0
  read -r now _ </proc/uptime && read -r until <lease && [ "${now%.*}${now#*.}" -lt "$until" ]
}

# Children that start later inherit this.
avoid_oom_killer() { echo -1000 2>/dev/null >/proc/self/oom_score_adj; }

run_once() {
  pause=$1 data_dir=$2
  shift 2
  has_lease || { echo "its lease has ended" >&2; exit; }
  # The end of the helper kills the whole process group, and so does whatever ends the guard.
  { "$@"; kill -s KILL 0; } &
  trap 'kill -s KILL 0' EXIT TERM INT
  avoid_oom_killer
  # `command` keeps a fork that fails from ending the shell.
  while has_lease && [ -d "$data_dir" ]; do command eval "sleep $pause"; done
}

run_repeatedly() {
  data_dir=$1
  shift
  avoid_oom_killer
  while [ -d "$data_dir" ]; do
    "$@" 2>proxy.log
    sleep 0.2
  done
}

hold_address() {
  proxy_pid=$1 proxy_start=$2 address=$3 device=$4
  shift 4
  trap 'leaving=1' TERM INT
  "$@" 2>keepalived.log &
  child=$!
  while [ -z "$leaving" ] && lives "$proxy_pid" "$proxy_start" && lives "$child"; do sleep 0.2; done 2>/dev/null
  # keepalived hands the address over when it is asked to end. One that was killed has left the address behind.
  kill -s TERM "$child" 2>/dev/null
  ip address del "$address/32" dev "$device" 2>/dev/null
  wait
  kill -s KILL 0
}

trap '' HUP
policy=$1
shift
case $policy in
  once) run_once 1 "$@" ;;
  leased) run_once 0.5 "$@" ;;
  restart) run_repeatedly "$@" ;;
  address) hold_address "$@" ;;
esac
