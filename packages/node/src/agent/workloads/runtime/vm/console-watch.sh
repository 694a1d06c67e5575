# Runs the engine in its arguments, whose output goes through console-watch.program.ts.

: "${node?}" "${program?}" "${settings?}"
rm -f console ended; mkfifo console || exit
"$@" >console 2>&1 &
"$node" --max-semi-space-size=1 -e "$program" "$settings" $! <console || exit
wait $! 2>/dev/null
code=$?
# An engine that the watch has ended has not failed.
[ -e ended ] || exit $code
