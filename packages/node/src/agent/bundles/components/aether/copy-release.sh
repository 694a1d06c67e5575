# Copies the release in $1 to $2, whole or not at all, unless one is there.

set -eu
[ ! -x "$2/bin/node" ] || exit 0
rm -rf "$2.new"
cp -a --reflink=auto "$1" "$2.new"
sync -f "$2.new"
mv -T "$2.new" "$2"
