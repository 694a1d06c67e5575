# Ends `start.sh bundle` by running the bundle's Node. It is indented as in its place there.
# Providers recognise an attempt by the digest of its user data, so only the comments of this file may change.
# shellcheck disable=SC2154 # It is a part of start.sh, which sets variables.

  bundle
  "$home/bin/node" --version >/dev/null && exit
  say "the bundle does not run on this machine ($(uname -m)); make it with: aether cloud bundle FILE --arch $(uname -m)"
  exit 1
