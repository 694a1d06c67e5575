# The gate runs in the process that becomes the program, and lets it start only under a running deadman and before `starts_until`. It writes
# its cover and then looks for the deadman; a deadman that leaves withdraws `ready` and then looks for covers. So one of them sees the
# other. The subshell keeps its variables from the program.

: "${refusal?}"
(
  : "${folder?}" "${id?}" "${cover?}" "${starts_until?}"
  . ./clock.sh
  . ../../workloads/runtime/lives.sh
  cd "$folder" && clock && lives $$ &&
    printf '%s\n' "$cover since=$now start=$born pid=$$" >"$id.cover" &&
    read -r deadman deadman_start <ready && lives "$deadman" "$deadman_start" && [ "$state" != T ] &&
    clock && [ "$now" -lt "$starts_until" ]
) 2>/dev/null || { echo "$refusal" >&2; exit 1; }
