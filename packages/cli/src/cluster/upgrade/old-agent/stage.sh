# Unpacks and tests the new agent. The file .staged marks a folder that is whole and tested.
# Arguments: NODE SHA256, and the bundle on standard input. What the bundle does not have stays, such as the mark of its first bundle,
# without which the machine's start script would fetch that again. An earlier trial that is still open is ended first.
# shellcheck disable=SC2154 # It follows preamble.sh, which sets variables.

. ./restore.sh
cat >"$home.next.tar.gz"
[ "$(sha256sum <"$home.next.tar.gz" | cut -c1-64)" = "$2" ] || fail "the bundle has not arrived whole"
mkdir "$home.next"
tar -xzf "$home.next.tar.gz" -C "$home.next" --strip-components=1 --no-same-owner
rm "$home.next.tar.gz"
chmod -R a+rX "$home.next"
"$home.next/bin/node" "$home.next/aetherd.js" --release >/dev/null || { rm -rf "$home.next"; fail "the bundle does not start on this machine"; }
[ -f "$home.next/aetherd-agent.js" ] || ln -s aetherd.js "$home.next/aetherd-agent.js"
for file in "$home"/.sha256 "$home"/*; do
  [ ! -f "$file" ] || [ -e "$home.next/${file##*/}" ] || cp -p "$file" "$home.next/"
done
find "$home.next" -exec sync {} +
echo "$2" >"$home.next/.staged"
