# The start of every helper's script. It joins the cgroup in $1, which outlives the agent's unit, and waits for a line that says its pid is
# recorded.

[ -z "$1" ] || echo 0 >"$1/cgroup.procs"
shift
read -r _ || exit
