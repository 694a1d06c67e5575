# Becomes the workload. It answers with one line: "started", or why not. The braces keep half a script from running.

{
  set -e
  exec 2>&3 3>&-
  : "${oom_score?}" "${cwd?}" "${pid_file?}"
  set -- "${cgroups?}"
  for cgroup; do echo 0 >"$cgroup/cgroup.procs"; done
  # A singleton passes the deadman's gate inside its cgroups, where the deadman finds it.
  eval "${gate?}"
  echo "$oom_score" 2>/dev/null >/proc/self/oom_score_adj || :
  cd "$cwd"
  read -r stat </proc/self/stat
  echo "$stat" >"$pid_file"
  # The capture has started beside the steps above. The program waits for it, so that its two streams keep their order in the log.
  if read -r streams 2>/dev/null <&6 && [ "$streams" != apart ]; then exec 5>&1; fi
  exec 6<&-
  unset OLDPWD
  umask 022
  # No variable of this script is used from here on, since the workload's may have the same names.
  eval "${export_variables?}"
  set -- "${command?}"
  # The agent may have died meanwhile, which must not end the workload.
  trap '' PIPE
  echo started >&2 || :
  trap - PIPE
  exec "$@" </dev/null 2>&5 5>&-
}
