# Checks a host's data disk. With mode=prepare it also formats the disk, and mounts it for all of the node's data. It prints "empty" or "prepared".
# XFS, because it clones files for a backup, and costs a database a tenth of its throughput where btrfs costs more than half.

: "${disk?}" "${mode?}"
. ./preamble.sh
folder=/var/lib/aether
[ -b "$disk" ] || fail "$disk is no block device"
device=$(realpath "$disk")

uuid=$(blkid --probe --match-tag UUID --output value "$device" || true)
if [ -n "$uuid" ] && grep -qs "^UUID=${uuid}[[:space:]]\+${folder}[[:space:]]" /etc/fstab; then
  [ "$mode" != prepare ] || mountpoint -q $folder || mount "$device" $folder
  echo prepared
  exit
fi

signatures=$(wipefs --no-act --noheadings --output TYPE "$device")
[ -z "$signatures" ] || fail "$disk is not empty: it has $(echo "$signatures" | sort -u | paste -sd ,)"
# Data can have no signature. Reading all of a large disk would take hours, so both ends are read. cksum also counts the bytes.
bytes=$(blockdev --getsize64 "$device")
[ "$bytes" -ge 1073741824 ] || fail "$disk has less than 1 GiB"
end_bytes=67108864
zeros=$(head -c $end_bytes /dev/zero | cksum)
for offset in 0 $((bytes - end_bytes)); do
  found=$(dd if="$device" bs=1M iflag=skip_bytes,count_bytes skip="$offset" count=$end_bytes status=none | cksum)
  [ "$found" = "$zeros" ] || fail "$disk is not empty: it has data without a signature"
done
! mountpoint -q $folder || fail "another disk is mounted at $folder"
! grep -qs "^[^#[:space:]]\+[[:space:]]\+${folder}/\?[[:space:]]" /etc/fstab || fail "/etc/fstab has another disk for $folder"
[ -z "$(ls -A $folder 2>/dev/null)" ] || fail "$disk would hide the files in $folder"
if [ "$mode" != prepare ]; then
  echo empty
  exit
fi

command -v mkfs.xfs >/dev/null || fail "mkfs.xfs is missing; install xfsprogs"
uuid=$(cat /proc/sys/kernel/random/uuid)
mkdir -p $folder
# Without -f, mkfs.xfs too refuses a disk that has a signature or is in use.
mkfs.xfs -q -L aether-data -m "reflink=1,uuid=$uuid" "$device"
# With nofail a host whose disk is gone still takes logins. The daemon's unit waits for the mount of its state folder.
printf '\nUUID=%s %s xfs defaults,nofail 0 0\n' "$uuid" $folder >>/etc/fstab
sync /etc/fstab
systemctl daemon-reload
mountpoint -q $folder || mount "$device" $folder
echo prepared
