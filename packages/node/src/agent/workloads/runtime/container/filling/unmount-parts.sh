# Unmounts those of the arguments that are mount points. Each is made private first, or a share that is mounted inside it would be
# unmounted in the volume too.

for path; do
  if findmnt --mountpoint "$path" >/dev/null; then
    mount -n --make-rprivate "$path"
    umount -n -l "$path"
  fi
done
