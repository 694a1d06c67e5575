# Puts the entry "item" of the tar archive on its input at the path $1, or into that folder by the name $2. $3 names the session.
# Unpacks on the target's file system, and renames only when the last entry has come: tar accepts an archive that is cut between entries.

set -e
# Whether the link $1 leads to one of the instance's volumes.
is_volume() (
  for name in $(env | sed -n 's/^\(AETHER_VOLUME_[A-Z0-9_]*\)=.*/\1/p'); do
    # shellcheck disable=SC3013 # Every shell has -ef.
    if eval "[ \"\$1\" -ef \"\$$name\" ]"; then exit 0; fi
  done
  exit 1
)
# Moves $1 to $2, and merges folders. A link to a volume counts as a folder: the process would lose its volume with it.
put() (
  if [ -L "$2" ]; then
    # A folder that was copied out of the instance has that link too.
    if [ -L "$1" ] && [ "$(readlink "$1")" = "$(readlink "$2")" ]; then exit; fi
    is_volume "$2" || rm -f "$2"
  fi
  if [ ! -d "$2" ]; then mv -f "$1" "$2"; exit; fi
  if [ -L "$1" ] || [ ! -d "$1" ]; then printf '%s is a folder\n' "$2" >&2; exit 1; fi
  from=$1 into=$2
  set --
  for f in "$from"/* "$from"/.[!.]* "$from"/..?*; do
    [ -e "$f" ] || [ -L "$f" ] || continue
    if [ -d "$into/${f##*/}" ]; then put "$f" "$into/${f##*/}"; else set -- "$@" "$f"; fi
    if [ $# = 100 ]; then mv -f "$@" "$into"; set --; fi
  done
  [ $# = 0 ] || mv -f "$@" "$into"
)
to=$1
if [ -d "$to" ]; then to=$to/$2; fi
if [ -d "$to" ]; then to=$to/.; fi
[ -d "${to%/*}/" ] || { printf 'there is no folder %s\n' "${to%/*}" >&2; exit 3; }
draft=${to%/*}/.aether-cp-$3
mkdir -m 700 "$draft"
trap 'rm -rf "$draft"' EXIT
trap 'exit 1' HUP PIPE TERM
(cd "$draft" && tar -xof -)
[ -e "$draft/complete" ]
put "$draft/item" "$to"
