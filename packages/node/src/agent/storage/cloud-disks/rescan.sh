# Azure's disks need a scan to appear and to grow, and Google's links need udev again. The vendors' CSI drivers do the same.
for file in /sys/class/scsi_host/*/scan; do [ ! -w "$file" ] || echo '- - -' >"$file"; done
for file in /sys/class/scsi_disk/*/device/rescan /sys/class/nvme/*/rescan_controller; do [ ! -w "$file" ] || echo 1 >"$file"; done
udevadm trigger --action=change --subsystem-match=block --sysname-match='sd*' --sysname-match='nvme*'
