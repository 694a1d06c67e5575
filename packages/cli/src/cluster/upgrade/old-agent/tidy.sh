# Removes the way back, and what a change has left. Only while there is no `$home.old`.
# shellcheck disable=SC2154 # It follows preamble.sh, which sets variables.

units=$root/etc/systemd/system
systemctl stop aether-agent-return.timer 2>/dev/null || true
rm -f "$units/multi-user.target.wants/aether-agent-return.service" "$units/aether-agent-return.service" "$units/aether-agent-return.timer" "$home.return"
rm -rf "$home.next"
