#!/bin/sh
# Finds the seed and runs its boot script, once in each boot. cloud-init copies vendor data to the guest's disk, so this holds no secret.
: "${is_sata?}"
mkdir -m 711 /run/aether || exit 0
mkdir -m 700 /run/aether/private /run/aether/private/seed
if [ -n "$is_sata" ]; then disks='/dev/sr?'; else disks=$(ls -r /dev/vd?); fi
# Each disk is tried, because busybox may not read the label.
for disk in $disks; do
  mount -t iso9660 -o ro "$disk" /run/aether/private/seed 2>/dev/null || continue
  # The kernel may number the user's CD, or an attached volume that holds an ISO, after the seed.
  [ -f /run/aether/private/seed/vendor-data ] && break
  umount "$disk"
done
sh /run/aether/private/seed/aether >/dev/console 2>&1
