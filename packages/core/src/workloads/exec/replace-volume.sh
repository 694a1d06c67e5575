# Replaces a volume's content by the archive's folder "item", in the steps of docs/internals/storage/volume-filling.md. $1 is "true" if the
# volume may have data. Exit code 4: it has data. The archive is two, since only the sender knows that the first is complete.

: "${draft?}" "${replacing?}" "${manifest?}"
set -e
top() { find . -mindepth 1 -maxdepth 1 ! -name "$draft" ! -name "$replacing" ! -name "$manifest" "$@"; }
if [ "$1" != true ] && [ -n "$(top -print -quit)" ]; then echo 'the volume has data' >&2; exit 4; fi
rm -rf "$draft"
mkdir -m 700 "$draft" "$draft/old"
trap 'rm -rf "$draft"' EXIT
trap 'exit 1' HUP PIPE TERM
tar -xpif - --numeric-owner -C "$draft"
[ -e "$draft/complete" ] || { echo 'the archive is incomplete' >&2; exit 1; }
rm -rf "$draft/item/$manifest"
sync -f .
mkdir -p "$replacing"
sync .
top -exec mv -t "$draft/old" {} +
if [ "$(id -u)" = 0 ]; then chown "--reference=$draft/item" .; fi
chmod "--reference=$draft/item" .
find "$draft/item" -mindepth 1 -maxdepth 1 -exec mv -t . {} +
sync -f .
rmdir "$replacing"
sync .
