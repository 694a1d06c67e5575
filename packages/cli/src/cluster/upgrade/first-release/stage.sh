# Unpacks and tests the new release, and keeps a copy of both.
# Arguments: the release's id, the bundle's SHA-256, and the manifest of 0.1.0. The bundle comes on standard input. The old bundle's mark is
# kept, or the machine's start script would fetch the old bundle again.
# shellcheck disable=SC2154 # It follows preamble.sh, which sets variables.

: "${first_release?}"
keep() {
  [ ! -d "$releases/$2" ] || return 0
  as_daemon rm -rf "$releases/incoming-copy"
  as_daemon mkdir -p "$releases"
  as_daemon cp -RL "$1" "$releases/incoming-copy"
  find "$releases/incoming-copy" -exec sync {} +
  as_daemon mv "$releases/incoming-copy" "$releases/$2"
}
cat >"$home.next.tar.gz"
[ "$(sha256sum <"$home.next.tar.gz" | cut -c1-64)" = "$2" ] || fail "the bundle has not arrived whole"
rm -f "$home.next/.staged"
rm -rf "$home.next"
mkdir "$home.next"
tar -xzf "$home.next.tar.gz" -C "$home.next" --strip-components=1 --no-same-owner
rm "$home.next.tar.gz"
chmod -R a+rX "$home.next"
as_daemon "$home.next/bin/node" "$home.next/aetherd.js" --release >/dev/null || fail "$1 does not start on this machine"
[ ! -f "$home/.sha256" ] || cp "$home/.sha256" "$home.next/"
find "$home.next" -exec sync {} +
[ -f "$home/release.json" ] || printf '%s\n' "$3" >"$home/release.json"
keep "$home" "$first_release"
keep "$home.next" "$1"
: >"$home.next/.staged"
