#!/bin/bash
# build.sh FOLDER NODE: makes FOLDER/{kernel,initrd,disk} from this computer's package sources. Packages are unpacked, not installed.
set -euo pipefail
umask 022
PATH=$PATH:/usr/sbin:/sbin
here=$(dirname "$(realpath "$0")")
[ ! -d "$1" ] || exit 0
rm -rf "$1.new"
mkdir -p "$1.new"/{debs,boot/{bin,dev,mnt},root/{usr/{bin,sbin,lib,lib64},dev,proc,sys,run,tmp,var/tmp,root,payload}}
cd "$1.new"
for folder in bin sbin lib lib64; do ln -s usr/$folder root/$folder; done
chmod 1777 root/tmp root/var/tmp
ln -s /run root/var/run

wanted="podman crun netavark slirp4netns uidmap iptables iproute2 lvm2 e2fsprogs zfs-fuse nfs-kernel-server findutils rsync attr
  dash coreutils grep util-linux bsdutils mount libatomic1 libstdc++6"
unused='perl|python|^ucf|^gnupg|^gpg|dirmngr|pinentry|^dpkg|debconf|^passwd|adduser|usrmerge|libpam-|gnutls|ldap|sasl|sqlite|libdb5|lvm2cmd|^tar$'
packages=$(apt-get -s -o Dir::State::status=/dev/null -o Dir::Cache::pkgcache= --no-install-recommends install $wanted |
  awk '/^Inst/ { print $2 }' | grep -Ev "$unused")
kernel=$(apt-cache depends linux-image-cloud-amd64 | sed -n 's/.*Depends: \(linux-image.*\)/\1/p')
(cd debs && apt-get download -qq -o Acquire::Retries=3 $packages "$kernel")
for package in debs/*.deb; do
  dpkg-deb --fsys-tarfile "$package" | tar -xp -C root --keep-directory-symlink --exclude=./usr/share/{doc,man,locale,info}
done

mv root/boot/vmlinuz-* kernel
busybox depmod -b root "$(ls root/lib/modules)"
cp "$2" root/bin/node
for folder in root boot; do cp "$(command -v busybox)" $folder/bin/; done
for program in iptables ip6tables; do ln -s xtables-nft-multi root/sbin/$program; done
for program in $(busybox --list); do
  [ -e "root/bin/$program" ] || [ -e "root/sbin/$program" ] || ln -sf ../bin/busybox "root/sbin/$program"
done
install "$here/init.sh" root/init
printf 'root:x:0:0::/root:/bin/sh\nuser:x:1000:1000::/home/user:/bin/sh\n' >root/etc/passwd
echo user:100000:65536 | tee root/etc/subuid >root/etc/subgid
echo 'root:x:0:' >root/etc/group
echo '127.0.0.1 localhost guest' >root/etc/hosts
: >root/etc/resolv.conf
ln -s /proc/mounts root/etc/mtab
echo 'activation { udev_sync = 0 udev_rules = 0 monitoring = 0 }' >root/etc/lvm/lvm.conf
mke2fs -q -t ext4 -O ^has_journal -d root disk 8G

modules="virtio_ring virtio virtio_pci_legacy_dev virtio_pci_modern_dev virtio_pci virtio_blk"
for module in $modules; do find root/lib/modules -name "$module.ko*" -exec cp {} boot/ \;; done
cat >boot/init <<END
#!/bin/busybox sh
/bin/busybox --install -s /bin
mount -t devtmpfs dev /dev
for module in $modules; do insmod /\$module.ko*; done
mount -t ext4 -o noinit_itable /dev/vda /mnt
exec switch_root /mnt /init
END
chmod +x boot/init
(cd boot && find . | busybox cpio -o -H newc) >initrd
rm -rf debs boot root
mv "$1.new" "$1"
