# Defines `bundle` for a machine that fetches it from a member.
# The machine cannot verify a member's certificate yet. The digest vouches for the program, and the token in the path is good for nothing
# else. Python is wherever cloud-init is. The unit's time limit ends the loop.
# shellcheck disable=SC2154 # It is a part of start.sh, which sets variables.

: "${sha?}" "${path?}"
say() { echo "aether: $*" >&2; }
fetch() {
  if command -v curl >/dev/null 2>&1; then
    curl -fsSgk --noproxy '*' --connect-timeout 5 --speed-time 60 -o "$file" "$1"
  else
    no_proxy='*' python3 -c 'import shutil, ssl, sys, urllib.request as r
shutil.copyfileobj(r.urlopen(sys.argv[1], timeout=60, context=ssl._create_unverified_context()), sys.stdout.buffer)' "$1" >"$file"
  fi
}
bundle() {
  [ -x "$home/bin/node" ] && [ -f "$home/aetherd.js" ] && return 0
  new=$home.new
  file=$home.tar
  mkdir -p "$(dirname "$home")"
  set -- "${members?}"
  while :; do
    for member in "$@"; do
      fetch "https://$member$path" && [ "$(sha256sum <"$file" | cut -c1-64)" = "$sha" ] && break 2
      say "the member at $member has not sent the program with the digest $sha"
    done
    sleep "${AETHER_RETRY_S:-5}"
  done
  rm -rf "$new"
  mkdir "$new"
  tar -xf "$file" -C "$new" --strip-components=1 --no-same-owner
  echo "$sha" >"$new/.sha256"
  find "$new" -type f -exec sync {} +
  rm -rf "$home"
  mv "$new" "$home"
  rm -f "$file"
}
