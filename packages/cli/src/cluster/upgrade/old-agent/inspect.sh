# Fails unless the disk has room, and prints the processor.
# shellcheck disable=SC2154 # It follows preamble.sh, which sets variables.

free=$(df -Pk "$(dirname "$home")" | awk 'NR == 2 { print $4 }')
[ "$free" -ge 524288 ] || fail "less than 512 MiB of its disk are free"
uname -m
