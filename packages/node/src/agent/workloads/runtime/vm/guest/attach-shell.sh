# Puts a shell on the port named $0.

cd /sys/class/virtio-ports || exit
for port in *; do read -r name <"$port/name" && [ "$name" = "$0" ] && break; done
exec setsid sh <>"/dev/$port" >&0
