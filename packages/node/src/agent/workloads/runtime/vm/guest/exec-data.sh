# The data shell of a command in a guest. It prints the command's output, the marker and the exit code.
# shellcheck disable=SC2154 # guest-exec.ts sets the session's folder and its marker.

: "${script?}" "${has_terminal?}"
echo $$ >"$session/pid"
printf %s "$script" >"$session/command"
printf %s "$marker"
cd / || exit
exec 3<&0
# Input comes in frames: a line with the length, then the bytes. The length 0 ends it.
while read -r n && [ "$n" != 0 ]; do dd "bs=$n" count=1 iflag=fullblock || break; done <&3 >"$session/in" &
exec 3<&- </dev/null
{
  if [ -n "$has_terminal" ]; then
    SHELL=/bin/sh script -qec "exec sh $session/command $session" /dev/null 2>&1
  else
    sh "$session/command"
  fi
  echo "$marker"$?
  printf %s "$marker" >&2
} <"$session/in" 2>"$session/err" | cat
