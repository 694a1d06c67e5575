# The init script in the initramfs of Aether's system, for busybox's shell: docs/internals/maintenance.md. A generation is one
# version of the system. The installed one is the root partition itself. A later one is a folder on that partition, with a read-only image
# under a writable overlay. Shared folders are those that all generations take from the partition. In the script, $disk is the mounted
# partition, $generation that folder, $new the future root, and $seconds the trial's length, 0 for none.

. ./prologue.sh
: "${initramfs?}" "${installed?}" "${partition_mount?}" "${generations?}" "${trial_keeper?}"
: "${shared_folders?}" "${package_folders?}" "${root_name?}" "${upper_name?}" "${work_name?}"
: "${prepared_name?}" "${console_name?}" "${started_name?}"

mount -t tmpfs -o mode=755,nosuid,nodev,size=20% tmpfs /run
mkdir -m 700 "$initramfs"
system=$installed seconds=0 deadline= new=/mnt disk=/mnt image=$initramfs/image
# The kernel gives init no parameter that has a dot in its name.
# shellcheck disable=SC2013 # Parameters are words.
for word in $(cat /proc/cmdline); do
  case $word in
    aether.root=*) name=${word#*=} ;;
    aether.system=*) system=${word#*=} ;;
    # The value has five digits. This drops its leading zeros, with which softdog's parameter would be read as octal.
    aether.trial=*) seconds=$((1${word#*=} - 100000)) ;;
  esac
done
[ "$system" = "$installed" ] || { disk=$partition_mount; mkdir "$disk"; }
generation=$disk/$generations/$system
say() { echo "<2>aether: $*" >/dev/kmsg; }
keep_console() { [ -z "$first" ] || { dmesg >"$generation/$console_name"; sync -f "$generation"; }; }
fail() {
  say "$*; rebooting"
  keep_console
  [ $seconds -gt 0 ] || sleep 30
  reboot -f
}

# start-watchdogs.sh, renumber.sh and seed.sh
eval "${functions?}"

# switch_root deletes the initramfs, so busybox is copied. Without PATH its shell runs only its own applets, and none of the system's.
start_keeper() {
  /bin/busybox cp /bin/busybox "$new$initramfs/busybox"
  PATH=/none /bin/busybox chroot $new "$initramfs/busybox" sh -c "$trial_keeper" aether-trial "${generation#"$new"}" "$deadline" \
    >$new/dev/null 2>&1
}

# A shared folder that fstab names is not bind-mounted: systemd would take that mount for the data partition, and never mount the partition.
mount_generation() {
  /usr/sbin/modprobe -aq loop overlay
  mkdir "$image" "$initramfs/kept"
  loop=$(losetup -f) && losetup -r "$loop" "$generation/$root_name" && mount -t ext4 -o ro "$loop" "$image" || return
  mount -t overlay -o "lowerdir=$image,upperdir=$generation/$upper_name,workdir=$generation/$work_name,redirect_dir=on" aether $new || return
  if [ ! -e "$generation/$prepared_name" ]; then
    renumber && seed && sync -f "$generation" && : >"$generation/$prepared_name" || return
  fi
  mount -o bind $new "$initramfs/kept" || return
  for folder in $shared_folders; do
    grep -qE "^[^#[:space:]]+[[:space:]]+/$folder/?[[:space:]]" $new/etc/fstab || mount -o bind "$disk/$folder" "$new/$folder" || return
  done
  for folder in $package_folders; do
    [ ! -d "$initramfs/kept/$folder" ] || mount -o bind "$initramfs/kept/$folder" "$new/$folder" || return
  done
  umount "$initramfs/kept"
}

[ $seconds = 0 ] || start_watchdogs
/usr/sbin/modprobe -aq ext4 sd_mod mmc_block
for _ in $(seq 600); do
  load_drivers || usleep 200000
  found=$(grep -lx "PARTNAME=$name" /sys/class/block/*/uevent 2>/dev/null | head -n 1)
  [ -z "$found" ] || break
done
found=${found%/uevent}
[ -n "$found" ] && mount -t ext4 "/dev/${found##*/}" "$disk" || fail "the root partition $name cannot be mounted"
if [ -d "$generation" ] && [ ! -e "$generation/$started_name" ]; then
  first=1
  cat /proc/sys/kernel/random/boot_id >"$generation/$started_name"
  keep_console
fi
[ "$system" = "$installed" ] || mount_generation 2>/dev/kmsg || fail "the system $system cannot be mounted"
keep_console
for folder in proc sys dev run; do mount --move /$folder $new/$folder; done
[ $seconds = 0 ] || start_keeper
exec switch_root $new /sbin/init
