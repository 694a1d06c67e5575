# Waits for a default route. After two minutes the start goes on, because the daemon repeats its join.
# Providers recognise an attempt by the digest of its user data, so only the comments of this file may change.
# shellcheck disable=SC2034 # The loop only counts.
for try in $(seq 120); do ip -4 route | grep -q '^default' && break; sleep 1; done
