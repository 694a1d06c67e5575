# Prints facts about a host, as lines of NAME=VALUE. It leaves no files behind.

: "${syncs?}" "${claim_file?}"
. ./preamble.sh
. ./leftovers.sh
set +eu
data=/var/lib/aether/; [ -d $data ] || data=/var/lib/
opt=/opt/; [ -d $opt ] || opt=/
free_kib() { df -Pk "$1" | { read -r _; read -r _ _ _ free _; echo "$free"; }; }
# shellcheck source=/dev/null
echo "system=$(. /etc/os-release && echo "$PRETTY_NAME")"
echo "libc=$(getconf GNU_LIBC_VERSION)"
for tool in bash flock find gzip sha256sum tar timeout useradd; do command -v $tool >/dev/null || missing="$missing $tool"; done
ldconfig -p | grep -qF libstdc++.so.6 || missing="$missing libstdc++"
# With a package manager, the installation brings libatomic.
{ ldconfig -p | grep -qF libatomic.so.1 || command -v apt-get || command -v dnf; } >/dev/null || missing="$missing libatomic.so.1"
echo "missing=$missing"
command -v nft >/dev/null && echo nftables=yes
packages=
eval "${find_packages?}"
kernel_has_wireguard() {
  eval "${try_wireguard?}"
}
echo "packages=${packages% wireguard-go}"
if kernel_has_wireguard; then echo wireguard=kernel; elif has wireguard-go; then echo wireguard=wireguard-go; fi
[ -c /dev/net/tun ] && echo tun=yes
{ has apt-get || has dnf; } && echo manager=yes
for engine in podman docker; do has $engine && echo "engine=$engine"; done
command -v rsync >/dev/null && echo rsync=yes
echo "processor=$(uname -m)"
echo "bits=$(getconf LONG_BIT)"
[ ! -e /sys/fs/cgroup/cgroup.controllers ] || grep -qw memory /sys/fs/cgroup/cgroup.controllers || echo memory-controller=no
if grep -qs ^1 /sys/fs/selinux/enforce; then
  grep -qs ^0 /sys/fs/selinux/booleans/allow_execmem && echo "selinux=allow_execmem on"
  grep -qs ^1 /sys/fs/selinux/booleans/deny_execmem && echo "selinux=deny_execmem off"
fi
[ -d /run/systemd/system ] && echo "systemd=$(systemctl --version | sed -n '1s/^systemd //p')"
echo "memory=$(sed -n 's/^MemTotal: *//p' /proc/meminfo)"
echo "data=$(free_kib $data)"
echo "opt=$(free_kib $opt)"
echo "fs=$(stat -f -c %T $data)"
echo "leftovers=$(leftovers)"
has_bundle && echo bundle=yes
echo "unit=$(systemctl is-active aetherd.service)"
if probe=$(mktemp -p $data); then
  exec 8>"$probe"; rm "$probe"
  echo "sync=$(dd if=/dev/zero of=/proc/self/fd/8 bs=4096 "count=$syncs" oflag=dsync 2>&1 | sed -n "s/^$((syncs * 4096)) .*copied, //p")"
fi
. ./list-addresses.sh
echo "claim=$(cat "$claim_file")"
