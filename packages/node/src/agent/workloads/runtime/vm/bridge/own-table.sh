# Loads a table that has the flag `owner`, and waits for it. The nft that owns it runs beside the machine's engine, and ends with it.

: "${rules?}" "${table?}"
printf '%s\n' "$rules" >guard.nft
{ echo 'include "./guard.nft"'; exec sleep infinity; } | nft --interactive >/dev/null &
tries=0
# shellcheck disable=SC2086 # The value is a list of words.
until nft list table $table >/dev/null 2>&1; do [ $((tries += 1)) -lt 500 ] || exit 1; sleep 0.02; done
