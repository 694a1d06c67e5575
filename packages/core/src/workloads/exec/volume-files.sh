# Prints "BYTES<tab>PATH<NUL>" for each entry of the folder $1, and last for $1 itself. With $2 = "delete" it then deletes $1.
# Exit code 3: not found.

set -e
[ -e "$1" ] || [ -L "$1" ] || { echo 'there is no such file or folder' >&2; exit 3; }
du -0 -a -x -B1 -d1 -- "$1"
if [ "$2" = delete ]; then rm -rf --one-file-system -- "$1"; fi
