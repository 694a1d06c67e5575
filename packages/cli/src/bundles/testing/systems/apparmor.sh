# Debian 13 with what Ubuntu Server brings: AppArmor, needrestart in automatic mode, ufw and the Rust coreutils. It is not Ubuntu.
release=trixie
packages="apparmor needrestart ufw rust-coreutils nftables wireguard-tools conntrack busybox
  podman crun catatonit docker.io docker-cli haproxy restic rsync xfsprogs libatomic1"

finish() {
  hasten
  # A hundred profiles of desktop programs take half a minute to load.
  find root/etc/apparmor.d -maxdepth 1 -type f -regextype egrep ! -regex '.*/(busybox|crun|podman|runc|unprivileged_userns)' -delete
  echo '$nrconf{restart} = "a"; $nrconf{override_rc}{qr(^test-shell)} = 0;' >root/etc/needrestart/conf.d/automatic.conf
  unshare --net chroot root ufw allow 22/tcp >/dev/null
  sed -i 's/^ENABLED=.*/ENABLED=yes/' root/etc/ufw/ufw.conf
  # Ubuntu 26.04 keeps GNU's cp, mv and rm.
  for program in $(chroot root dpkg --listfiles coreutils | grep '^/usr/s\?bin/' | grep -vE '/(cp|mv|rm)$'); do
    rust=/usr/lib/cargo/bin/coreutils/${program##*/}
    if [ -L "root$rust" ] || [ -e "root$rust" ]; then ln -sf "$rust" "root$program"; fi
  done
}
