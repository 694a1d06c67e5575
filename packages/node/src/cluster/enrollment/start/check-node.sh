# The body of `start.sh bundle`: installs what Node needs and the bundle, and runs that Node. If it fails, the unit starts it again.
# Providers recognise an attempt by the digest of its user data, so only the comments of this file may change.
# shellcheck disable=SC2154 # It is a part of start.sh, which sets variables.

eval "${node_library?}"
  bundle
  "$home/bin/node" --version >/dev/null && exit
  say "the bundle does not run on this machine ($(uname -m)); make it with: aether cloud bundle FILE --arch $(uname -m)"
  exit 1
