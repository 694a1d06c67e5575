# Debian 13 with SELinux enforcing and firewalld. Its policy is Debian's, and not the one of RHEL.
release=trixie
packages="selinux-policy-default firewalld nftables wireguard-tools conntrack busybox
  podman crun catatonit haproxy restic rsync xfsprogs libatomic1"

finish() {
  hasten
  sed -i 's/^SELINUX=.*/SELINUX=enforcing/' root/etc/selinux/config
  # The module of docs/reference/systems.md. Under emulation it would take minutes to install.
  cat >root/tmp/aether-host.cil <<'END'
(allow container_t unconfined_t (fifo_file (getattr read write append ioctl)))
(typepermissive firewalld_t)
END
  chroot root semodule --noreload --install /tmp/aether-host.cil
  # As root's own shell. From a service's domain, journalctl and other programs could not write to the test's files.
  mkdir -p root/etc/systemd/system/test-shell.service.d
  printf '[Service]\nSELinuxContext=unconfined_u:unconfined_r:unconfined_t:s0\n' >root/etc/systemd/system/test-shell.service.d/domain.conf
  # Labelling at the first boot takes minutes under emulation.
  chroot root setfiles -m /etc/selinux/default/contexts/files/file_contexts /
}
