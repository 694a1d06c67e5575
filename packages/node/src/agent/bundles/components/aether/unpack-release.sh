# Unpacks the archive $2 into the folder $1. It deletes all other releases but the previous one, $3, which is the way back.

: "${releases?}"
set -eu
umask 022
rm -rf "$1.new"
mkdir -p "$1.new"
cd "$1.new"
tar -xzf "$2" --strip-components=1 --no-same-owner
# shellcheck disable=SC2094 # find leaves that file out.
find . -type f ! -name SHA256SUMS -exec sha256sum {} + >SHA256SUMS
sync -f .
for old in "$releases"/*; do [ "$old" = "$1.new" ] || { [ "$old" = "$3" ] && [ "$3" != "$1" ]; } || rm -rf "$old"; done
mv -T "$1.new" "$1"
