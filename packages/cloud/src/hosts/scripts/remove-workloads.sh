# Stops a host's member or agent, and removes its workloads with their network. It begins every removal of an installation.

. ./refuse-mounts.sh
. ./run-agent.sh
systemctl stop aetherd.service 2>/dev/null || ! systemctl is-active --quiet aetherd.service
run_agent /var/lib/aether --stop-workloads
# The removal may fail, since the installed bundle may lack the option.
run_agent /var/lib/aether --remove-workloads || true
. ./stop-member-agent.sh
run_agent /var/lib/aetherd-agent --remove-workloads || true
