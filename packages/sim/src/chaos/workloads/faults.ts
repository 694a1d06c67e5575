/** Injects faults into the daemons of a local cluster, and undoes them. */
import { sendSignal } from "@aether/node/internal/agent/workloads/runtime/processes";
import type { Daemon, LocalCluster } from "./local-cluster.ts";
import type { Network } from "./network.ts";
import type { AgentFault } from "./plan.ts";

export async function strike(cluster: LocalCluster, network: Network, daemon: Daemon, how: AgentFault["strike"]): Promise<void> {
  switch (how) {
    case "kill":
      return cluster.kill(daemon);
    case "crash":
      await cluster.kill(daemon);
      return signalAll(cluster.processesOf(daemon.node, "all"), "SIGKILL");
    case "stop":
      return signalAll([cluster.pidOf(daemon)], "SIGSTOP");
    case "hang":
    case "freeze":
      // The agent first, or it could start another deadman.
      signalAll([cluster.pidOf(daemon)], "SIGSTOP");
      return signalAll(cluster.processesOf(daemon.node, how === "hang" ? "deadman" : "all"), "SIGSTOP");
    case "drop":
      return network.cut(daemon, { kind: how });
    case "blackhole":
    case "hold":
      return network.cut(daemon, { kind: how, ways: ["forth", "back"] });
  }
}

/** Heals the daemon's links and resumes its processes. Starts it if it is down, for example because it was fenced. */
export function bringBack(cluster: LocalCluster, network: Network, daemon: Daemon): Promise<void> {
  network.cut(daemon, null);
  // The youngest first: a workload that has survived gets to write before its agent ends it.
  signalAll(daemon.role === "agent" ? cluster.processesOf(daemon.node, "all").toReversed() : [cluster.pidOf(daemon)], "SIGCONT");
  return network.start(daemon);
}

function signalAll(pids: readonly (number | undefined)[], signal: NodeJS.Signals): void {
  for (const pid of pids) if (pid !== undefined) sendSignal(pid, signal);
}
