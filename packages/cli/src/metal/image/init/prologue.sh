#!/bin/sh
# The start of both init scripts. They run in busybox's shell, which prefers its own applets to the programs in PATH.
export PATH=/usr/sbin:/usr/bin:/sbin:/bin
mount -t proc proc /proc
mount -t sysfs sysfs /sys
mount -t devtmpfs devtmpfs /dev
# Fails when no device has appeared since its last call.
load_drivers() {
  before=$devices
  devices=$(cat /sys/bus/*/devices/*/modalias 2>/dev/null)
  [ "$devices" != "$before" ] || return 1
  set -f
  # shellcheck disable=SC2086 # The value is a list of words.
  /usr/sbin/modprobe -abq $devices
  set +f
}
