# Does one thing of files.ts in the repository $0. The names for `download` and `remove` come on standard input.
set -eu
umask 077
if [ "$1" = folders ]; then
  if [ -e "$0" ]; then ls -1 "$0/"; fi
  exit
fi
# Nothing must be written into a mount point on which nothing is mounted.
if [ ! -e "$0/config" ]; then
  echo "there is no repository at $0; is its storage mounted?" >&2
  exit 1
fi
cd "$0"
case $1 in
  put)
    mkdir -p "$(dirname "$2")"
    dd if="$3" of="$4" bs=1M conv=fsync status=none || { rm -f "$4"; exit 1; }
    mv "$4" "$2"
    # The database gives its log up next, so the new name must survive a power cut.
    sync "$(dirname "$2")" 2>/dev/null || true
    ;;
  list) if [ -e "$2" ]; then find "$2" -maxdepth 1 -ignore_readdir_race -type f -printf '%s %f\n'; fi ;;
  download) cd "$2" && xargs -r cp -t "$3" -- ;;
  remove) cd "$2" && xargs -r rm -f -- ;;
esac
