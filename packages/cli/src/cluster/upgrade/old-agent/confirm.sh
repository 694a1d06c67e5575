# Ends the trial, and keeps the new agent.
# The rename is the commit: a removal that is cut would leave a part of `$home.old` to return to.
# shellcheck disable=SC2154 # It follows preamble.sh, which sets variables.

[ -d "$home.old" ] && [ -d "$home" ] || fail "it has returned to its old version by itself"
rm -rf "$home.next"
mv "$home.old" "$home.next"
sync "$(dirname "$home")"
. ./tidy.sh
