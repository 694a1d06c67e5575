# Waits for a private address. After two minutes the start goes on, because the daemon repeats its join.
# Providers recognise an attempt by the digest of its user data, so only the comments of this file may change.
# shellcheck disable=SC2034 # The loop only counts.
for try in $(seq 120); do ip -4 -o address | grep -Eq ': e[^ ]+ +inet (10|172\.(1[6-9]|2[0-9]|3[01])|192\.168)\.' && break; sleep 1; done
