# Arguments: the path of `cgroup.freeze` or "", the process groups to stop if it is "", and the longest pause in seconds.
# The script pauses the task, prints an empty line to say so, and waits until the agent closes its input. The traps resume the task however
# the script ends, except by SIGKILL. Exit code 0 means that the input was closed in time.

file=$1 groups=$2
turn() { if [ -n "$file" ]; then echo "$1" >"$file"; else for group in $groups; do kill -s "$2" -- "-$group" || :; done; fi; }
trap 'turn 0 CONT' EXIT
trap 'exit 1' HUP INT TERM PIPE
turn 1 STOP && echo && timeout "$3" cat
