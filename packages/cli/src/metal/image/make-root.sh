# Makes root.ext4 from Debian's tar ($1), without the paths in the other arguments. It runs under fakeroot, so that files have their owners
# without anyone being root. The 6144 extra blocks (24 MiB) are the journal and room for the installer.
# Without --remove-destination, cp would write through an absolute link such as /usr/sbin/init, to the computer that builds.

umask 022
mkdir root
tar -xpf "$1" --numeric-owner --exclude='./dev/*' -C root
shift
(cd root && rm -rf "$@")
chmod -R u=rwX,go=rX overlay own
for folder in overlay own; do cp -RP --remove-destination $folder/. root/; done
touch -d 2020-01-01 root/usr
files=$(find root | wc -l)
blocks=$(find root -printf '%s\n' | awk '{ sum += int(($1 + 4095) / 4096) } END { print sum }')
inodes=$((files + 2000 > blocks / 4 ? files + 2000 : blocks / 4))
mke2fs -q -t ext4 -b 4096 -I 256 -N $inodes -m 1 -J size=16 -L aether-root -d root root.ext4 $((blocks * 102 / 100 + inodes / 16 + 6144))
rm -rf root overlay own
