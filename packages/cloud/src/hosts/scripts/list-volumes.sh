# Prints "KIBIBYTES NAME" for each entry of these `volumes` folders that is not empty. Beside the volume ID lie entries `ID@…`.

set -- "${folders?}"
for folder in "$@"; do
  [ -d "$folder" ] || continue
  # While the agent's folder is mounted from the data disk, the same folder has two paths.
  # shellcheck disable=SC3013 # Every shell has -ef.
  [ ! "$folder" -ef . ] || continue
  cd "$folder" || exit
  for name in *; do
    # Only what is known to hold no data is left out, so that an entry of a later release counts as data.
    case $name in *@epoch | *@migration-* | *@scratch | *@trash | *@spool | *@changes) continue ;; esac
    # The folder of a volume with a disk only shows what is in that.
    [ ! -e "$name@disk" ] || continue
    [ -e "$name" ] && [ -n "$(ls -A "./$name")" ] || continue
    # Where counting takes too long, the size is all that the file system holds.
    size=$(timeout 10 du -sk --exclude='*@disk/mount' "./$name" 2>/dev/null | cut -f1)
    printf '%s %s\n' "${size:-$(df -k --output=used . | tail -n 1)}" "$name"
  done
done
