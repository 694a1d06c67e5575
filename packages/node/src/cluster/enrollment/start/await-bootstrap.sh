# Defines `bundle` for a machine that gets it over ssh.
# shellcheck disable=SC2154 # It is a part of start.sh, which sets variables.

say() { echo "aether: $*" >&2; }
bundle() {
  [ -x "$home/bin/node" ] && [ -f "$home/aetherd.js" ] || say "waiting for aether cluster bootstrap to send the program over ssh"
  until [ -x "$home/bin/node" ] && [ -f "$home/aetherd.js" ]; do sleep 1; done
}
