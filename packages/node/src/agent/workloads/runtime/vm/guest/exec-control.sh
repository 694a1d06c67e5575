# The control shell of a command in a guest. It prints the command's error output, and reads terminal sizes until the line `kill`.
# shellcheck disable=SC2154 # guest-exec.ts sets the session's folder and its marker.

mkdir -m 700 "$session" && mkfifo "$session/in" "$session/err" || exit
printf %s "$marker"
cat "$session/err" &
# shellcheck disable=SC2086 # The value is a list of words.
while read -r size && [ "$size" != kill ]; do echo "$size" >$session/size; read -r tty <$session/tty && stty -F $tty $size; done
read -r pid <"$session/pid" && kill -9 "-$pid"
rm -rf "$session"
kill -9 -$$
