# Repairs the FAT file system on the device $1. The other arguments are programs, of which the first that runs is used.

device=$1; shift
# A partition that somebody else has mounted looks damaged, and cannot be repaired.
! grep -qs "^$device " /proc/mounts || exit 0
for fsck; do
  "$fsck" --help >/dev/null 2>&1 || continue
  # fsck.fat ends with 1 also when it has repaired all, so it is asked again.
  "$fsck" -n "$device" >/dev/null 2>&1 || { "$fsck" -a "$device" >/dev/null 2>&1; "$fsck" -n "$device" >&2; }
  exit
done
