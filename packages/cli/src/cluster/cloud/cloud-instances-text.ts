/** What `aether cluster status` says about the machines of a cluster in a cloud, when there is something to say. */
import { mayLive, type CloudInstanceState } from "@aether/core/internal/cluster/cloud-instance/transitions";
import type { CloudInstanceAnswer, CloudInstancesAnswer } from "../../base/context/api.ts";
import { counted } from "../../base/terminal/counted.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Paint } from "../../base/terminal/shell.ts";
import { humanDuration } from "../../base/terminal/table.ts";
import { defaultPoolName } from "@aether/core/internal/kernel/grammar";

/** A line for each thing that waits for a person or for the vendor, and one for agents' machines. `nowMs`: Unix milliseconds. */
export function renderCloudInstances(
  { instances, troubles, targets }: CloudInstancesAnswer,
  nowMs: number,
  paint: Paint,
): string {
  const since = (at: number): string => `since ${humanDuration(Math.max(0, nowMs - at))}`;
  const linesOf = (rows: readonly CloudInstanceAnswer[]) => rows.flatMap((one) => instanceText(one, since, paint));
  const ofAgents = instances.filter(({ agent }) => agent !== undefined);
  const agentLines = linesOf(ofAgents.toSorted((a, b) => Number(b.held) - Number(a.held)));
  const byPool = Map.groupBy(ofAgents, ({ pool = defaultPoolName }) => pool);
  const lines = [
    ...troubles.map((one) => paint("red", `MACHINES ${since(one.at)}: ${printable(faultText(one))}`)),
    ...linesOf(instances.filter(({ agent }) => agent === undefined)),
    ...[...byPool].flatMap(([pool, rows]) => agentMachines(pool, rows)),
    ...agentLines.slice(0, agentLinesMax),
    ...(agentLines.length > agentLinesMax
      ? [`… and ${agentLines.length - agentLinesMax} more: aether cluster status -o json`]
      : []),
    ...(targets !== null && targets.done === null
      ? [paint("yellow", `load balancer ${printable(targets.balancer)}: to be changed ${since(targets.at)}`)]
      : []),
  ];
  return lines.map((line) => `${line}\n`).join("");
}

/** What a machine that is being made waits for. */
const phases: Partial<Record<CloudInstanceState, string>> = {
  wanted: "waiting for the vendor to make its machine",
  accepted: "waiting for the vendor to start its machine",
  running: "waiting for its first boot, which installs Aether",
};

/** Only attempts that have failed are counted, because `attempt` also counts the machines that have served. */
export function machineText(machine: CloudInstanceAnswer | null): string {
  if (machine === null) return "the leader has not asked for a machine yet";
  const { state, size, zone, fruitless, fault } = machine;
  const failures = fruitless === 0 ? "" : `, after ${counted(fruitless, "failed attempt")}`;
  const cause = fault === null ? "" : `; ${fault.code || fault.tag}`;
  return `${phases[state] ?? state} (${size} in ${zone}${failures})${cause}`;
}

const agentLinesMax = 5;

function agentMachines(pool: string, rows: readonly CloudInstanceAnswer[]): readonly string[] {
  const byState = Map.groupBy(
    rows.filter(({ state, deleted }) => mayLive(state) || deleted !== undefined),
    ({ state, deleted }) => (deleted === undefined ? state : "deleted"),
  );
  const owner = pool === defaultPoolName ? "agents" : `pool ${printable(pool)}`;
  const sizes = new Set([...byState.values()].flat().map(({ size }) => printable(size)));
  return byState.size === 0
    ? []
    : [
        `machines of ${owner}: ${[...byState].map(([state, all]) => `${all.length} ${state}`).join(", ")} (${[...sizes].join(", ")})`,
      ];
}

type Fault = NonNullable<CloudInstanceAnswer["fault"]>;

/** The vendor's words, and what its support asks for. */
function faultText({ tag, code, requestId, message }: Pick<Fault, "tag" | "code" | "requestId" | "message">): string {
  const facts = [tag, code === "" ? "" : `code ${code}`, requestId === "" ? "" : `request ${requestId}`];
  return `${message} (${facts.filter((fact) => fact !== "").join(", ")})`;
}

function instanceText(row: CloudInstanceAnswer, since: (at: number) => string, paint: Paint): readonly string[] {
  const { node, state, fault, held, fruitless, why, tried, deleted } = row;
  if (deleted !== undefined)
    return [paint("red", printable(`${deleted.summary}; ${deleted.next.when}: ${deleted.next.command}`))];
  if (held && fault !== null)
    return [paint("red", `NO MACHINE FOR ${node} ${since(fault.at)}: ${printable(faultText(fault))}; ${retry(node)}`)];
  if (held) {
    const text = `NO MACHINE FOR ${node} ${since(row.since)}: ${fruitless} came to nothing, the last: ${printable(why)}; ${retry(node)}`;
    return [paint("red", text)];
  }
  if (state === "refused" && fault !== null)
    return [paint("yellow", `no room for ${node} in ${counted(tried.length, "place")} so far: ${printable(faultText(fault))}`)];
  if (state === "stopping" || state === "stopped" || state === "removing")
    return [paint("yellow", `the machine of ${node} is ${state} ${since(row.since)}: ${printable(why)}`)];
  // The machines of agents are counted by state, in one line for each pool.
  if (state in phases && row.agent === undefined)
    return [paint("yellow", printable(`${node}: ${machineText(row)}, ${since(row.since)}`))];
  return [];
}

const retry = (node: string): string => `fix the cause, then: aether node retry ${node}`;
