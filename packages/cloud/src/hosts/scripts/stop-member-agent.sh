# Stops a member's agent and its workloads, if the member has an agent. It needs run-agent.sh.

if [ -e /etc/systemd/system/aetherd-agent.service ]; then
  systemctl stop aetherd-agent.service 2>/dev/null || ! systemctl is-active --quiet aetherd-agent.service
  run_agent /var/lib/aetherd-agent --stop-workloads
fi
