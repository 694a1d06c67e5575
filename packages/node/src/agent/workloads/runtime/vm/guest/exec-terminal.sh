# Sets up the terminal of a command in a guest. $1 is the session's folder.
# shellcheck disable=SC2046,SC2086 # A size is a list of words.

: "${aether_size?}" "${TERM?}"
stty $aether_size
tty >"$1/tty"
# A new size may have come before the control shell knew the terminal.
[ ! -s "$1/size" ] || stty $(cat "$1/size")
export TERM
