# The shim runs the workload, writes and rotates its log, kills what it leaves behind, and stores its exit code in the file `exit`. It runs
# in the task's folder, and reads start-workload.sh from its input. Each of the first five arguments may be empty.
#   $1  the workload's cgroup
#   $2  the shim's own cgroup
#   $3  AETHER_MARK, by which processes are found without a cgroup
#   $4  the file that the deadman makes when it ends the run
#   $5  the cgroup in which Docker's daemon runs the container
#   $6  the text of log-capture.pl

exec 3>&2 2>/dev/null
[ -z "$2" ] || echo 0 >"$2/cgroup.procs"
trap : TERM HUP

run() {
  # The workload is in the foreground, because `&` would make it ignore SIGINT.
  setsid sh -s
  code=$?
  [ -z "$5" ] || { echo 0 >"$5/cgroup.max.descendants"; echo 1 >"$5/cgroup.freeze"; echo 1 >"$5/cgroup.kill"; }
  [ ! -e "$4" ] || code="$code lease"
  # shellcheck disable=SC2094 # One `pid` is a variable, the other a file.
  if read -r pid _ <pid; then
    # During a stop, the rest of the process group gets its grace too.
    while [ -e stopping ] && kill -0 "-$pid"; do sleep 0.05; done
    kill -9 "-$pid"
    [ -z "$1" ] || echo 1 >"$1/cgroup.kill"
    # shellcheck disable=SC2046 # Each pid is a word.
    [ -z "$3" ] || kill -9 $(grep -lF "AETHER_MARK=$3" /proc/[0-9]*/environ | cut -d/ -f3)
    # The agent has allocated the file, so this works on a full disk.
    echo "$code" 1<>exit.new && mv exit.new exit
  fi
}

eval "${capture_functions?}"

# Here-documents give the pipes: 1 to 8 for standard output, 5 to 4 for standard error, and 7 to 6 for the capture to say that it is ready.
# A pipeline would give only one, and take one more shell.
command exec 4<<END 6<<END 8<<END
.
END
.
END
.
END
if [ -p /proc/self/fd/4 ]; then
  read -r _ <&4; read -r _ <&6; read -r _ <&8
  exec >/proc/self/fd/8 5>/proc/self/fd/4 7>/proc/self/fd/6
  { trap '' TERM HUP; exec <&8 8<&- >/dev/null 3>&- 5>&-; capture "$6"; } &
  exec 4<&- 7>&- 8<&-
  run "$@"
  exec >&- 5>&- 6<&-
  until wait; do :; done
else
  # Here-documents are files in bash before 5.1.
  exec 4<&- 6<&- 8<&-
  { trap : TERM HUP; exec 5>&1; run "$@"; } | { trap '' TERM HUP; copy_all; }
fi
