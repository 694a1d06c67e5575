# Runs `aetherd recover` of the member's selected release, as the member's user, while the member is stopped. The agent and its workloads
# keep running. The member is started again however the script ends. The lock makes a second run wait for one whose login broke off.

: "${data?}" "${node_file?}" "${too_old?}" "${request?}"
exec 9</etc/systemd
flock -w 600 9 || fail "another command is at work on this machine"
home=$data/releases/$(sed -n 's/^ *"current": *"\([^"/]*\)".*/\1/p' "$data/releases/selected.json" 2>/dev/null || true)
[ -f "$home/aetherd.js" ] || home=/opt/aether
aetherd() { runuser -u aether -- "$home/bin/node" "$home/aetherd.js" "$@" </dev/null; }
help=$(aetherd --help)
case $help in *"aetherd recover"*) ;; *) printf '%s\n' "$too_old"; exit ;; esac
trap '' HUP PIPE
trap 'systemctl reset-failed aetherd.service 2>/dev/null || true; systemctl start aetherd.service' EXIT
systemctl stop aetherd.service
aetherd recover "$node_file" "$request"
eval "${start_agent?}"
