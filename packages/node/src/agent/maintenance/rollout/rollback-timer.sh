# Takes a host back unless its trial is confirmed in time. Arguments: the seconds, the link that decides, the folder of the driver's
# commands, and the command that goes back.

. ../../workloads/runtime/lives.sh
sleep "$1"
# A full disk, on which no link can be made, does not hold the timer back.
ln -s fired "$2" 2>/dev/null || [ ! -L "$2" ] || exit 0
# An activation that hangs holds locks that the way back needs.
for file in "$3"/*/pid; do
  { read -r pid start <"$file" && lives "$pid" "$start" && kill -s KILL -- "-$pid"; } 2>/dev/null
done
shift 3
exec "$@"
