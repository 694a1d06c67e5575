# Runs a command in another root.
# $1: the root; then pairs of a folder and its place in the root; `--`; the command. The root is mounted on itself because Nix's sandbox
# calls pivot_root(2), which fails in an initramfs. Its builders write to a pseudoterminal. All mounts end with the namespace.

umask 022
root=$1
shift
mount -o rbind "$root" "$root"
set -- /dev dev /proc proc /sys sys "$@"
while [ "$1" != -- ]; do
  mkdir -p "$1" "$root/$2"
  mount -o rbind "$1" "$root/$2"
  shift 2
done
shift
mkdir -p "$root/dev/pts"
mount -t devpts devpts "$root/dev/pts"
exec chroot "$root" "$@"
