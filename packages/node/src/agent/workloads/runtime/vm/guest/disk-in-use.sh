#!/bin/sh
# Exits with 10 if the disk with the serial $1 is swap, and with 11 if a process has it open. Its partitions and the devices on top of
# them, such as logical volumes, count too. Only tests pass $2, a folder in place of the root.
serial=$1
root=${2-}

# The links are only read. Following them could hang on a file server.
# shellcheck disable=SC2010 # The find of busybox has no -lname.
open_devices=$(ls -l "$root"/proc/[0-9]*/fd 2>/dev/null | grep -o ' -> /dev/.*')

check_device() {
  if grep -q "^/dev/$1[[:space:]]" "$root/proc/swaps"; then exit 10; fi
  if echo "$open_devices" | grep -qxF " -> /dev/$1"; then exit 11; fi
  for holder in "$root/sys/class/block/$1"/holders/*; do
    if [ -e "$holder" ]; then check_device "${holder##*/}"; fi
  done
}

for disk in "$root"/sys/block/vd*; do
  [ "$(cat "$disk/serial")" = "$serial" ] || continue
  for device in "$disk" "$disk"/vd*; do
    if [ -e "$device" ]; then check_device "${device##*/}"; fi
  done
done
exit 0
