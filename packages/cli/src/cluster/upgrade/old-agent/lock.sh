# Keeps other commands and the way back out until the script ends.
# shellcheck disable=SC2154 # It follows preamble.sh, which sets variables.

exec 9<"$(dirname "$home")"
flock 9
