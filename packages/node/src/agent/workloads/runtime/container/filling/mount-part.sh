# Mounts a part of a volume, and fails unless that is what the agent has opened. Arguments: the source, the mount point, DEVICE:INODE.

mount -n --no-canonicalize --rbind "$1" "$2"
if [ "$(stat -c %d:%i -- "$2")" != "$3" ]; then
  echo 'a subpath was replaced while the container started; stop what changes it' >&2
  exit 1
fi
