# holders.sh FOLDER DEVICE: prints the processes that have a file below the folder open, or the device mounted in a namespace of their own.
own=$(readlink /proc/self/ns/mnt)
for process in /proc/[0-9]*; do
  found=$(find "$process/cwd" "$process/fd" -maxdepth 1 \( -lname "$1" -o -lname "$1/*" \) -print -quit 2>/dev/null)
  [ "$(readlink "$process/ns/mnt")" = "$own" ] || found=$found$(grep -s "^$2 " "$process/mounts")
  [ -z "$found" ] || echo "$(cat "$process/comm") (pid ${process#/proc/})"
done
