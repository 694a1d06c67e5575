/** The part of [Service] that all units of agents share. */
export const agentServiceSettings = `UMask=0077
Environment=AETHER_WORKLOAD_USER=nobody
Environment=AETHER_WATCHDOG=auto
# Workloads outlive the agent, and inherit what is set here. Sandboxing would break podman, QEMU and volumes.
Delegate=yes
KillMode=process
TasksMax=infinity
# The agent holds secrets in memory.
LimitCORE=0`;
