# Ends a member, its agent and its workloads for good. All data stays on the machine.

: "${data?}"
eval "${mark_superseded?}"
systemctl stop aetherd.service
eval "${stop_agent?}"
for unit in aetherd.service aetherd-agent.service; do
  [ ! -e /etc/systemd/system/$unit ] || systemctl disable $unit
done
sync "$data" /etc/systemd/system
