# Fails unless the member can be upgraded, and prints its processor.
# shellcheck disable=SC2154 # It follows preamble.sh, which sets variables.

[ -f "$home/aetherd.js" ] || fail "there is no $home/aetherd.js"
[ "$(df -Pk "$home" | awk 'NR == 2 { print $4 }')" -ge 786432 ] || fail "less than 768 MiB of its disk are free"
uname -m
