# `lives PID [START]` tests whether a process runs. It sets `state`, `parent` and `born`, its start time. See proc_pid_stat(5).
# shellcheck disable=SC2034 # Callers read these variables.

lives() {
  born= stat=
  # A program's name may hold spaces and line breaks, so the fields are counted from the last parenthesis.
  while read -r line; do stat=$line; done <"/proc/${1:-0}/stat"
  # shellcheck disable=SC2086 # The value is a list of words.
  set -- "$2" ${stat##*) }
  state=$2 parent=$3 born=${21}
  # A process whose first thread has ended shows as a zombie while its other threads run.
  [ -n "$born" ] && [ "${1:-$born}" = "$born" ] && { [ "$state" != Z ] || [ "${19}" -gt 1 ]; }
}
