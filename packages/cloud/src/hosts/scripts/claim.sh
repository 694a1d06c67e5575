# Takes the lock and claims the host for this instance. It writes /etc/aether/installed, the list of what the uninstaller removes. Whatever
# the host had before is left out of that list, and so is never removed.

: "${exception?}"
. ./preamble.sh
. ./leftovers.sh
. ./lock.sh
is_claimed() {
  eval "${test_claim?}"
}
if ! is_claimed; then
  [ -z "$(leftovers)" ] || fail "an earlier installation has left $(leftovers)"
  rm -rf /etc/aether.new
  mkdir /etc/aether.new
  {
    printf 'path %s\n' /etc/aether /etc/systemd/system/aetherd.service /etc/systemd/system/aetherd.service.d
    has_bundle || echo path /opt/aether
    [ ! -d /etc/needrestart ] || [ -e "$exception" ] || echo path "$exception"
    id aether >/dev/null 2>&1 || echo user aether
    if [ -e /var/lib/aether ]; then echo content /var/lib/aether; else echo path /var/lib/aether; fi
  } >/etc/aether.new/installed
  sync /etc/aether.new/installed
  eval "${write_uninstaller?}"
  eval "${write_claim?}"
  mv -T /etc/aether.new /etc/aether
fi
if [ -d /etc/needrestart ] && [ ! -e "$exception" ]; then
  mkdir -p /etc/needrestart/conf.d
  eval "${write_exception?}"
fi
