# The shim's functions that write the log.

: "${log_name?}" "${marks_prefix?}" "${limit_file?}" "${default_limit?}" "${idle_ms?}"
: "${system_calls?}"

run_perl() {
  # shellcheck disable=SC2086 # The value is a list of words.
  perl -e "$1" "$2" "$log_name" "$marks_prefix" "$limit_file" "$default_limit" "$idle_ms" $system_calls
}

# Reads standard output from descriptor 0 and standard error from 4. $1 is the text of log-capture.pl. The first line on descriptor 7 says
# whether the streams can be kept `apart`.
capture() {
  run_perl "$1" 0 >&7
  code=$?
  echo together >&7
  while :; do
    # Perl is started again when it was killed (137), or when output has ended its sleep.
    case $code in 0) return ;; 128|137|138|140) ;; *) break ;; esac
    run_perl "$1" $code
    code=$?
  done
  copy_all <&4 &
  copy_all
  wait
}

# Takes over without Perl, or after any other failure. It writes no marks.
copy_all() {
  # Only GNU's dd may write to the log itself. The Rust one empties a file when it reads nothing, and with `conv=notrunc` it holds lines
  # back.
  case $(dd --version) in
    'dd (coreutils)'*) copy() { copied=$(dd bs=8192 count=256 2>&1 >>"$log_name"); } ;;
    *) copy() { copied=$({ dd bs=8192 count=256 2>&4 | tee -a "$log_name" >/dev/null; } 4>&1); } ;;
  esac
  # On a full disk the output is dropped, so that the workload never blocks.
  while copy || copied=$(dd bs=8192 count=16 2>&1 >/dev/null); do
    case $copied in 0+0*) break ;; esac
    read -r limit <"$limit_file" || limit=$default_limit
    [ "$(wc -c <"$log_name")" -ge "$limit" ] && rm -f "$marks_prefix"* && mv "$log_name" "$log_name.1"
  done
}
