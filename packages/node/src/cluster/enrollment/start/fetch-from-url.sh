# Defines `bundle` for a machine that fetches it from a URL, or whose image has it.
# Providers recognise an attempt by the digest of its user data, so only the comments of this file may change.
# shellcheck disable=SC2154 # It is a part of start.sh, which sets variables.

: "${url?}" "${sha?}"

say() { echo "aether: $*" >&2; }

fetch() {
  if command -v curl >/dev/null 2>&1; then
    curl -fsSL --connect-timeout 20 --max-time 600 -o "$1" "$url"
  elif command -v wget >/dev/null 2>&1; then
    wget -q -T 60 -t 1 -O "$1" "$url"
  else
    python3 -c 'import shutil, sys, urllib.request as r
shutil.copyfileobj(r.urlopen(sys.argv[1], timeout=60), open(sys.argv[2], "wb"))' "$url" "$1"
  fi
}

bundle() {
  if [ -z "$url" ]; then
    [ -x "$home/bin/node" ] && [ -f "$home/aetherd.js" ] && return 0
    say "there is no bundle in $home and no bundle_url says from where"
    return 1
  fi
  [ "$(cat "$home/.sha256" 2>/dev/null)" = "$sha" ] && return 0
  new=$home.new
  file=$home.tar.gz
  mkdir -p "$(dirname "$home")"
  tries=0
  until fetch "$file" && [ "$(sha256sum <"$file" | cut -c1-64)" = "$sha" ]; do
    rm -f "$file"
    tries=$((tries + 1))
    say "the bundle was not had, or has another digest than $sha (try $tries of 30)"
    [ "$tries" -lt 30 ] || return 1
    sleep "${AETHER_RETRY_S:-10}"
  done
  rm -rf "$new"
  mkdir "$new"
  tar -xzf "$file" -C "$new" --strip-components=1 --no-same-owner
  echo "$sha" >"$new/.sha256"
  find "$new" -type f -exec sync {} +
  rm -rf "$home"
  mv "$new" "$home"
  rm -f "$file"
}
