/** The first programs of the generic image and of Aether's system, for busybox's shell. It prefers its own applets to PATH. */

/** `load_drivers` fails when no device has appeared since its last call. */
const prologue = `#!/bin/sh
export PATH=/usr/sbin:/usr/bin:/sbin:/bin
mount -t proc proc /proc
mount -t sysfs sysfs /sys
mount -t devtmpfs devtmpfs /dev
load_drivers() {
  before=$devices
  devices=$(cat /sys/bus/*/devices/*/modalias 2>/dev/null)
  [ "$devices" != "$before" ] || return 1
  set -f
  /usr/sbin/modprobe -abq $devices
  set +f
}
`;

export const installerInit = (settleSeconds: number): string => `${prologue}
/usr/sbin/modprobe -q bonding max_bonds=0
/usr/sbin/modprobe -aq ext4 vfat nls_cp437 nls_ascii efivarfs 8021q loop sd_mod mmc_block
mount -t efivarfs efivarfs /sys/firmware/efi/efivars
for round in $(seq 20); do
  load_drivers || { sleep ${settleSeconds}; load_drivers; } || break
done
/opt/aether/bin/node /opt/aether/aether-installer.js
echo "aether: the installer has ended; rebooting in 10 s"
sleep 10
reboot -f
`;

/** The kernel gives init no parameter that has a dot in its name. */
export const systemInit = `${prologue}
for word in $(cat /proc/cmdline); do
  case $word in aether.root=*) name=\${word#*=} ;; esac
done
/usr/sbin/modprobe -aq ext4 sd_mod mmc_block
for round in $(seq 600); do
  load_drivers || usleep 200000
  found=$(grep -lx "PARTNAME=$name" /sys/class/block/*/uevent 2>/dev/null | head -n 1)
  [ -n "$found" ] || continue
  found=\${found%/uevent}
  mount -t ext4 "/dev/\${found##*/}" /mnt || break
  for folder in proc sys dev; do mount --move /$folder /mnt/$folder; done
  exec switch_root /mnt /sbin/init
done
echo "aether: the root partition $name cannot be mounted; rebooting in 30 s"
sleep 30
reboot -f
`;
