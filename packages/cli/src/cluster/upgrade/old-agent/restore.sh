# Returns to the old agent.
# It can be cut anywhere and run again. It does not wait for the restart, which is ordered after it when the machine boots.
# shellcheck disable=SC2154 # It follows preamble.sh, which sets variables.

if [ -d "$home.old" ]; then
  [ ! -e "$home" ] || { rm -rf "$home.next"; mv "$home" "$home.next"; }
  mv "$home.old" "$home"
  sync "$(dirname "$home")"
  systemctl reset-failed "$unit" || true
  systemctl restart --no-block "$unit"
fi
. ./tidy.sh
