# Starts the staged agent on trial.
# Arguments: NODE SHA256. The way back is on the disk before the first rename, and needs no login: a unit runs restore.sh when its
# timer ends, and at a boot before the agent. `mv --exchange` would be one step, but needs coreutils 9.5 and would not end a trial.
# shellcheck disable=SC2154 # It follows preamble.sh, which sets variables.

: "${way_back?}" "${return_seconds?}"
[ ! -e "$home.old" ] && grep -qsx "$2" "$home.next/.staged" || fail "another command upgrades this agent"
rm "$home.next/.staged"
units=$root/etc/systemd/system
printf '%s\n' 'set -eu' "root='$root' home='$home' unit=$unit" "$way_back" >"$home.return"
printf '%s\n' '[Unit]' "Description=Return to Aether's former agent, since the new one was not confirmed" "Before=$unit" \
  '[Service]' Type=oneshot "ExecStart=/bin/sh $home.return" >"$units/aether-agent-return.service"
printf '%s\n' '[Timer]' "OnActiveSec=$return_seconds" AccuracySec=1 >"$units/aether-agent-return.timer"
mkdir -p "$units/multi-user.target.wants"
ln -sf ../aether-agent-return.service "$units/multi-user.target.wants/"
sync "$home.return" "$(dirname "$home")" "$units/aether-agent-return.service" "$units/multi-user.target.wants" "$units"
systemctl daemon-reload
systemctl restart aether-agent-return.timer
trap '' HUP PIPE
mv "$home" "$home.old"
mv "$home.next" "$home"
sync "$(dirname "$home")"
exec 9<&-
systemctl restart "$unit"
