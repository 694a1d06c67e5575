# Replaces a volume's content by a draft, in the steps of docs/internals/storage.md. The new content is "$draft/item".

: "${draft?}" "${replacing?}" "${manifest?}"
top() { find . -mindepth 1 -maxdepth 1 ! -name "$draft" ! -name "$replacing" ! -name "$manifest" "$@"; }
# $1 is "true" if the volume may have data. Exit code 4: it has data.
begin_draft() {
  if [ "$1" != true ] && [ -n "$(top -print -quit)" ]; then echo 'the volume has data' >&2; exit 4; fi
  # An import that was broken off deletes its draft within a minute. Only a timeout counts: NFS has no such lock.
  exec 9<.
  flock -w 90 9 2>/dev/null || [ $? != 1 ] || { echo 'another import is running' >&2; exit 1; }
  rm -rf "$draft"
  mkdir -m 700 "$draft" "$draft/old"
  trap 'rm -rf "$draft"' EXIT
  trap 'exit 1' HUP PIPE TERM
}
commit_draft() {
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
}
