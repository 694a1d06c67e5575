# The init script of the generic image: it loads drivers until no more devices appear, and runs the installer.

. ./prologue.sh
: "${settle_seconds?}"
/usr/sbin/modprobe -q bonding max_bonds=0
/usr/sbin/modprobe -aq ext4 vfat nls_cp437 nls_ascii efivarfs 8021q loop sd_mod mmc_block
mount -t efivarfs efivarfs /sys/firmware/efi/efivars
for _ in $(seq 20); do
  load_drivers || { sleep "$settle_seconds"; load_drivers; } || break
done
/opt/aether/bin/node /opt/aether/aether-installer.js
echo "aether: the installer has ended; rebooting in 10 s"
sleep 10
reboot -f
