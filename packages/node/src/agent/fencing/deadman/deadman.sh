# The deadman ends a node's singletons when its lease runs out, and feeds the watchdog: docs/internals/fencing.md. It runs in its
# folder, with the watchdog as $1 and its own cgroup as $2; both may be empty. It exits when nothing covered runs and either the lease is
# over or it has had SIGTERM. Times are milliseconds since the boot.
#
# `command` keeps a failure, such as that of a fork, from ending the shell. The watchdog is descriptor 3, which children close.
#
# A deadman outlives its agent, so it reads the covers of earlier and later releases. Their commands use `aside`, `contained`, `group`,
# `lives`, `found`, `inner` and the cover's own variables. Keep these names.

: "${head_start_ms?}" "${kill_after_ms?}" "${feed_ms_max?}"
device=$1
# The end of the lease.
until=0
# The end of the last lease that ran out, and the time at which the loop saw that.
lapsed=0
noticed=0
# Each run of a singleton has a cover, the file ID.cover, which sets these variables:
#   pid, start  its process              since    when it began        grace  how long it may take to stop
#   folder      its task's folder        cgroup   its cgroup           mark   its AETHER_MARK
#   pidfile     a container's pid file   ask      the command that asks it to stop
#   over        the test whether it has ended by itself, so that only its engine is left
start= since= grace= cgroup= mark= pidfile= ask=

leaving=
trap 'leaving=1' TERM INT
trap '' HUP PIPE
[ -z "$2" ] || echo 0 >"$2/cgroup.procs"
echo -1000 >/proc/self/oom_score_adj
# Where the kernel schedules by session, only the autogroup's priority puts the deadman before the shims.
echo -20 >/proc/self/autogroup
# The agent sends the deadman's pid and start time once it has recorded them.
read -r self || exit

. ./clock.sh
. ../../workloads/runtime/lives.sh

# Whether the container's first process, `inner`, runs. It counts only while the command line of its parent, conmon, names the pid file.
contained() {
  inner= words=
  [ -n "$pidfile" ] || return
  read -r inner <"$pidfile"
  lives "$inner" || return
  read -r words <"/proc/$parent/cmdline"
  case $words in *"$pidfile"*) ;; *) false ;; esac
}

# `group SIGNAL` signals the process group, unless its pid now belongs to another process.
group() { lives "$pid"; [ "${born:-$start}" = "$start" ] && kill -s "$1" -- "-$pid"; }

# Whether the process group has nothing but zombies.
zombies() { ! grep -qE "[)] [^Z] [0-9]+ $pid " /proc/[0-9]*/stat 3>&-; }

# `tree CGROUP SIGNAL` signals all processes in and below the cgroup, and sets `found` if there is one.
tree() {
  [ -d "$1" ] || return
  while read -r member; do found=1; [ "$member" -le 1 ] || kill -s "$2" "$member"; done <"$1/cgroup.procs"
  for child in "$1"/*/; do tree "$child" "$2"; done
}

# Whether anything of the run is left.
runs() {
  found=
  tree "$cgroup" 0
  [ -n "$found" ] || lives "$pid" "$start" || contained || { [ -z "$cgroup" ] && group 0 && ! zombies; }
}

# Kills the run. It needs the `found` that `runs` has set.
destroy() {
  contained && kill -s KILL "$inner"
  [ -n "$found" ] && echo 1 >"$cgroup/cgroup.kill" || { group KILL; tree "$cgroup" KILL; }
}

# One pass over the covers. It sets `alive` if anything of them runs, and `ending` if that is being ended.
pass() {
  alive= ending= patient= marks= asking=$next next=
  for cover in *.cover; do
    id=${cover%.cover} pid= over=false
    # shellcheck source=/dev/null
    [ -s "$cover" ] && command . "./$cover" && [ -n "$pid" ] || continue
    # A run is ended if a lease has run out since it began, or there is none now.
    if [ "$since" -gt "$lapsed" ] && [ "$until" -gt "$lapsed" ]; then runs && alive=1; continue; fi
    [ -z "$mark" ] || marks="$marks -e AETHER_MARK=$mark"
    runs || continue
    alive=1 ending=1
    clock
    # A run that is over is left alone for as long as the lease allows, because its engine has yet to report the exit code.
    [ "$now" -lt $((lapsed + kill_after_ms)) ] && eval "$over" && continue
    # One pass marks the run as ended, and the next asks it to stop.
    if [ ! -e "$id.ended" ] && true >"$id.ended"; then
      next="$next $id "
      # shellcheck disable=SC2016 # `aside` evaluates it.
      aside 'true >"$folder/stopping"'
    fi
    case $asking in *" $id "*) eval "$ask" ;; esac
    clock
    # `patient` says that some run still has grace left.
    if [ "$now" -ge $((lapsed + kill_after_ms)) ] || [ "$now" -ge $((noticed + grace)) ]; then destroy; else patient=1; fi
  done
  # Reading an environment can block, so the search for marked processes waits for the last kill.
  [ -n "$marks" ] && [ -z "$patient" ] || return
  # shellcheck disable=SC2086 # The value is a list of words.
  for file in $(exec 3>&-; printf '%s\n' /proc/[0-9]*/environ | xargs grep -lF $marks); do
    file=${file%/*} alive=1 ending=1
    kill -s KILL "${file##*/}"
  done
}

# Runs a command in the background. Whatever touches the data disk must, because that disk may hang.
aside() { command eval "(exec 3>&-; $1) &"; }

# Records that a lease ran out at $1.
lapse() { [ "$1" -le "$lapsed" ] || lapsed=$1 noticed=$now; }

# Writes $1 to the watchdog, and sets `broken` if that fails. Opening the device feeds it, and "V" lets closing disarm it.
feed() {
  [ -n "$device" ] || return 0
  broken=1
  [ -n "$opened" ] || { [ -c "$device" ] || [ -p "$device" ] && command exec 3>"$device" && opened=1; } || return
  printf %s "$1" >&3 && broken=
}

while [ -e lease ]; do
  clock
  # No new lease is taken while the watchdog cannot be fed.
  if [ -z "$broken" ] && read -r renewed gap <lease; then until=$renewed; lapse "$gap"; fi
  [ "$now" -lt $((until + head_start_ms)) ] || lapse "$until"
  [ "$lapsed" -ge "$until" ] && idle=1 || idle=$leaving
  [ -z "$idle$ending" ] && [ "$noticed" != "$now" ] || pass
  if [ -n "$idle" ] && [ -z "$alive" ]; then
    # The deadman withdraws `ready` and then reads the covers again. gate.sh does the reverse, so one of them sees the other.
    ready=
    true >ready || exit
    pass
    [ -n "$alive" ] || { feed V; true >pid; kill -s KILL 0; }
  fi
  clock
  # Past this time the watchdog starves, and resets a machine on which something has survived.
  if [ "$now" -lt $((until + feed_ms_max)) ] && feed .; then
    [ -n "$ready" ] || { echo "$self" >ready && ready=1; }
  else
    ready=
    true >ready
  fi
  [ -n "$ending$idle" ] && pause=0.1 || pause=0.5
  command eval "sleep $pause 3>&-"
done
