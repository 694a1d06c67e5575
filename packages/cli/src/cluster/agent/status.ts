/** `aether agent status`: what the folder and the running agent say. It asks no member. */
import { dutyWord } from "@aether/core/internal/cluster/member/transitions";
import { askAgent, type AgentStatus } from "@aether/node/internal/agent/control";
import type { AgentIdentity } from "@aether/node/internal/agent/ports";
import { exit } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import { printResult } from "../../base/terminal/result.ts";
import { hostCommand, busyHint, lockHolder, notJoined, type AgentHost } from "./agent-host.ts";

export const endingText = { left: "has left the cluster", revoked: "was revoked" } as const;

export const run = hostCommand(async (host, call, shell) => {
  const status = await askAgent(host.folder.path, { t: "status" });
  const identity = await host.folder.readIdentity();
  if (identity === null && status === null) throw notJoined(host);
  if (identity !== null && host.name !== undefined && host.name !== identity.name) throw notJoined(host);
  const described = describeAgent(host, identity, status);
  const pid = described.state === "stopped" ? await lockHolder(host) : null;
  const shown = pid === null ? described : { ...described, state: "unresponsive" as const, pid };
  const rows = {
    node: shown.name,
    state: shown.member === null ? shown.state : `${shown.state} to ${shown.member}`,
    mode: identity?.observeOnly ? "observe-only" : null,
    cause: shown.fault,
    duty: shown.duty && dutyWord(shown.duty),
    running: status && `${status.workloads} ${status.workloads === 1 ? "workload" : "workloads"}`,
    warning: status?.warnings?.map(({ name, why }) => `${name}: ${why}`).join("; ") ?? null,
    view: shown.epoch && `generation ${shown.epoch.generation}, index ${shown.epoch.index}`,
    cluster: shown.clusterId,
    process: status === null ? (pid?.toString() ?? null) : `${status.pid}, version ${status.version}`,
    folder: shown.dataDir,
    log: host.supervisor.showLog,
    others: host.others.length === 0 ? null : `${host.others.join(", ")} (choose with --name)`,
  };
  const lines = Object.entries(rows).flatMap(([title, text]) => (text === null ? [] : `${title.padEnd(9)}${printable(text)}`));
  printResult(call, shell, shown, lines.join("\n"));
  if (shown.state === "connected") return exit.done;
  const again = `to use this host again: ${host.spell("aether agent join HOST:PORT --token TOKEN")}`;
  const hints = {
    joining: "check AETHER_JOIN, and that no firewall closes the port",
    stopped: `start it: ${host.spell("aether agent join")}`,
    disconnected: `if all members have moved: ${host.spell("aether agent join HOST:PORT")}`,
    left: again,
    revoked: again,
  };
  shell.err(`hint: ${shown.state === "unresponsive" ? busyHint(shown.pid) : hints[shown.state]}\n`);
  return exit.notReady;
});

export const describeAgent = ({ folder, supervisor }: AgentHost, identity: AgentIdentity | null, status: AgentStatus | null) => ({
  name: identity?.name ?? null,
  clusterId: identity?.clusterId ?? null,
  ...(identity?.observeOnly && { observeOnly: true }),
  state: deriveAgentState(identity, status),
  ...(status ?? { pid: null, version: null, member: null, duty: null, epoch: null, lease: false, workloads: null }),
  fault: status?.member === null && status.fault !== "" ? status.fault : null,
  dataDir: folder.path,
  unit: supervisor.unit,
});

function deriveAgentState(identity: AgentIdentity | null, status: AgentStatus | null) {
  if (identity === null) return "joining" as const;
  if (identity.ended !== undefined) return identity.ended;
  if (status === null) return "stopped" as const;
  return status.member === null ? ("disconnected" as const) : ("connected" as const);
}
