#!/bin/sh
# Process 1 of the test guest: pure cgroup v2, no systemd. It unpacks the second disk and gives the host a shell on a virtio port.
set -e
# podman's calls are short, and need not collect garbage.
export PATH=/usr/bin:/usr/sbin HOME=/root GOGC=off
mount -t proc proc /proc
mount -t sysfs sys /sys
mount -t cgroup2 cgroup /sys/fs/cgroup
mount -t devtmpfs dev /dev
mkdir /dev/pts /dev/shm
mount -t devpts pts /dev/pts
mount -t tmpfs shm /dev/shm
mount -t tmpfs -o mode=755 run /run
mount --make-rshared /
ln -s /proc/self/fd /dev/fd
modprobe -a virtio_console virtio_net crc32c_generic overlay tun fuse loop dm_mod
chmod 666 /dev/net/tun
install -d -o user /home/user
hostname guest
ip link set lo up
ip link set eth0 up
ip address add 10.0.2.15/24 dev eth0
cd /payload
tar -xf /dev/vdb
until [ -e /dev/vport*p1 ]; do sleep 0.1; done
sh <>"$(echo /dev/vport*p1)" >&0 -c 'echo ready; exec sh'
