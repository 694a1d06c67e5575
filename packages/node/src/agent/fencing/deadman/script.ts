/**
 * The shell scripts of the deadman. Their files and rules are in docs/internals/fencing/leases.md. Times are milliseconds since the boot.
 * Each run of a singleton has a cover, the file ID.cover, which the deadman reads as shell variables: `pid` and `start` (its process),
 * `since` (when it began), `folder`, `cgroup`, `mark` (its AETHER_MARK), `pidfile` (a container's), `grace`, `ask` (the command that
 * asks it to stop), and `over` (the test whether it has ended by itself, so that only its engine is left).
 * `lives PID [START]` tests whether a process runs, and sets `state`, `parent` and `born` (its start time).
 */
import { killAfterMs, stopMs } from "@aether/core/internal/cluster/agent-protocol/times";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { uncoveredLine } from "../../workloads/runtime/guard.ts";
import { livesFunction } from "../../workloads/runtime/processes.ts";

/** The deadman acts this long after the lease's end, so that a working agent can stop its singletons first. */
const headStartMs = 300;
/** How long after the lease's end the watchdog may be fed. The last second is a margin between reading the clock and writing to the device. */
const feedMsMax = stopMs - 1_000;

/** `clock` sets `now` from /proc/uptime. The leading 1 keeps hundredths such as "08" from being read as octal. */
const clockFunction = `clock() { read -r now _ </proc/uptime; now=$((\${now%.*} * 1000 + 1\${now#*.} * 10 - 1000)); }`;

/**
 * Shell functions that act on the cover that was read last.
 * - `contained`: the container's first process, `inner`, runs. It counts only while the command line of its parent, conmon, names the pid
 * file.
 * - `group SIGNAL`: signals the process group, unless its pid now belongs to another process.
 * - `zombies`: the process group has nothing but zombies.
 * - `tree CGROUP SIGNAL`: signals all processes in and below the cgroup, and sets `found` if there is one.
 * - `runs`: anything of the run is left. `destroy` kills it, and needs the `found` that `runs` has set.
 */
const taskFunctions = `
contained() {
  inner= words=
  [ -n "$pidfile" ] || return
  read -r inner <"$pidfile"
  lives "$inner" || return
  read -r words <"/proc/$parent/cmdline"
  case $words in *"$pidfile"*) ;; *) false ;; esac
}
group() { lives "$pid"; [ "\${born:-$start}" = "$start" ] && kill -s "$1" -- "-$pid"; }
zombies() { ! grep -qE "[)] [^Z] [0-9]+ $pid " /proc/[0-9]*/stat 3>&-; }
tree() {
  [ -d "$1" ] || return
  while read -r member; do found=1; [ "$member" -le 1 ] || kill -s "$2" "$member"; done <"$1/cgroup.procs"
  for child in "$1"/*/; do tree "$child" "$2"; done
}
runs() {
  found=
  tree "$cgroup" 0
  [ -n "$found" ] || lives "$pid" "$start" || contained || { [ -z "$cgroup" ] && group 0 && ! zombies; }
}
destroy() {
  contained && kill -s KILL "$inner"
  [ -n "$found" ] && echo 1 >"$cgroup/cgroup.kill" || { group KILL; tree "$cgroup" KILL; }
}`;

/**
 * One pass over the covers. It sets `alive` if anything of them runs, and `ending` if that is being ended.
 * A run is ended if a lease has run out since it began, or there is none now. The pass that marks it as ended puts it into `next`, and the
 * following pass asks it to stop. It is killed after its grace; `patient` says that some run still has grace left.
 * A run that is `over` is left alone for as long as the lease allows, because its engine has yet to tell the exit code.
 * Whatever touches the data disk runs in the background. Reading an environment can block too, so the search for marked processes waits for
 * the last kill.
 */
const passFunction = `
pass() {
  alive= ending= patient= marks= asking=$next next=
  for cover in *.cover; do
    id=\${cover%.cover} pid= over=false
    [ -s "$cover" ] && command . "./$cover" && [ -n "$pid" ] || continue
    if [ "$since" -gt "$lapsed" ] && [ "$until" -gt "$lapsed" ]; then runs && alive=1; continue; fi
    [ -z "$mark" ] || marks="$marks -e AETHER_MARK=$mark"
    runs || continue
    alive=1 ending=1
    clock
    [ "$now" -lt $((lapsed + ${killAfterMs})) ] && eval "$over" && continue
    if [ ! -e "$id.ended" ] && true >"$id.ended"; then
      next="$next $id "
      aside 'true >"$folder/stopping"'
    fi
    case $asking in *" $id "*) eval "$ask" ;; esac
    clock
    if [ "$now" -ge $((lapsed + ${killAfterMs})) ] || [ "$now" -ge $((noticed + grace)) ]; then destroy; else patient=1; fi
  done
  [ -n "$marks" ] && [ -z "$patient" ] || return
  for file in $(exec 3>&-; printf '%s\\n' /proc/[0-9]*/environ | xargs grep -lF $marks); do
    file=\${file%/*} alive=1 ending=1
    kill -s KILL "\${file##*/}"
  done
}`;

/**
 * The main loop. It runs in its folder, with the watchdog as $1 and its own cgroup as $2; both may be empty. It begins when it reads its pid
 * and start time, and exits when nothing covered runs and either the lease is over or it has had SIGTERM.
 * `until` is the end of the lease, `lapsed` the end of the last lease that ran out, and `noticed` the time at which the loop saw that.
 * `broken` means that the watchdog could not be fed; no new lease is taken then.
 * `command` keeps a failure, such as that of a fork, from ending the shell. The watchdog is descriptor 3, which children close. Opening it
 * feeds it, and "V" lets closing disarm it. Where the kernel schedules by session, only the autogroup's priority puts the deadman before the
 * shims, which are the shells that run the tasks.
 */
export const deadmanScript = `device=$1 until=0 lapsed=0 noticed=0
trap 'leaving=1' TERM INT
trap '' HUP PIPE
[ -z "$2" ] || echo 0 >"$2/cgroup.procs"
echo -1000 >/proc/self/oom_score_adj
echo -20 >/proc/self/autogroup
read -r self || exit
${clockFunction}
${livesFunction}
${taskFunctions}
${passFunction}
aside() { command eval "(exec 3>&-; $1) &"; }
lapse() { [ "$1" -le "$lapsed" ] || lapsed=$1 noticed=$now; }
feed() {
  [ -n "$device" ] || return 0
  broken=1
  [ -n "$opened" ] || { [ -c "$device" ] || [ -p "$device" ] && command exec 3>"$device" && opened=1; } || return
  printf "$1" >&3 && broken=
}
while [ -e lease ]; do
  clock
  if [ -z "$broken" ] && read -r renewed gap <lease; then until=$renewed; lapse "$gap"; fi
  [ "$now" -lt $((until + ${headStartMs})) ] || lapse "$until"
  [ "$lapsed" -ge "$until" ] && idle=1 || idle=$leaving
  [ -z "$idle$ending" ] && [ "$noticed" != "$now" ] || pass
  if [ -n "$idle" ] && [ -z "$alive" ]; then
    ready=
    true >ready || exit
    pass
    [ -n "$alive" ] || { feed V; true >pid; kill -s KILL 0; }
  fi
  clock
  if [ "$now" -lt $((until + ${feedMsMax})) ] && feed .; then
    [ -n "$ready" ] || { echo "$self" >ready && ready=1; }
  else
    ready=
    true >ready
  fi
  [ -n "$ending$idle" ] && pause=0.1 || pause=0.5
  command eval "sleep $pause 3>&-"
done`;

/**
 * The gate runs in the process that becomes the program, and lets it start only under a running deadman and before `startsUntil`. It writes
 * its cover and then looks for the deadman; a deadman that leaves withdraws `ready` and then looks for covers. So one of them sees the
 * other. The subshell keeps its variables from the program.
 */
export const gateScript = (folder: string, id: string, cover: string, startsUntil: number): string => `(
${clockFunction}
${livesFunction}
cd ${quoted(folder)} && clock && lives $$ &&
printf '%s\\n' ${quoted(cover)}" since=$now start=$born pid=$$" >${quoted(`${id}.cover`)} &&
read -r deadman <ready && lives $deadman && [ "$state" != T ] &&
clock && [ "$now" -lt ${Math.floor(startsUntil)} ]
) 2>/dev/null || { echo ${uncoveredLine} >&2; exit 1; }`;
