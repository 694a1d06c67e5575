/** Prints the result of a command that has followed a workload's start, or throws the failure that explains why it does not run. */
import { once } from "node:events";
import { connect } from "node:net";
import { text } from "node:stream/consumers";
import { parseAddress } from "@aether/core/internal/kernel/address";
import { succeeds } from "@aether/core/internal/kernel/succeeds";
import type { InstanceShown, WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { ownerName } from "@aether/core/internal/workloads/names/words";
import type { Connection } from "../../base/context/connection.ts";
import { ownTenant } from "../../base/pki/person.ts";
import { readActiveAgents } from "../../base/nodes/roster.ts";
import { orNull } from "../../base/placement/read.ts";
import { causeText } from "../../base/placement/text.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { momentText } from "../../base/terminal/moment.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { deferredNote } from "./machine-change.ts";
import { isCurrent, type Outcome } from "./outcome.ts";

const logLines = 20;
const logLineCharsMax = 1_000;

/** With `-o json` the workload is printed whatever came of it. */
export async function conclude(
  connection: Connection,
  workload: WorkloadShown,
  outcome: Outcome,
  call: Invocation,
  shell: Shell,
): Promise<void> {
  const { name, fullName = name, state } = workload;
  if (call.output === "json") shell.out(`${JSON.stringify(workload)}\n`);
  if (outcome.is === "broken") throw await brokenFailure(connection, outcome.instance);
  if (outcome.is === "stopped")
    throw new Failure(exit.rejected, `${name} is ${state}: someone stopped it`, `see: aether workload history ${fullName}`);
  if (outcome.is === "waiting") throw await waitingFailure(connection, workload);
  for (const instance of workload.instances) if (instance.isUpdateDeferred === true) shell.err(`${deferredNote(instance)}\n`);
  if (call.output !== "json") shell.out(`${(await readyLines(connection, workload)).join("\n")}\n`);
}

export const scheduledLine = (name: string, nextRunAt: number): string =>
  `${name} is scheduled; its next run is at ${momentText(nextRunAt)} UTC`;

async function readyLines(connection: Connection, workload: WorkloadShown): Promise<readonly string[]> {
  const { name, fullName = name, state, ready, desired, address, nextRunAt, instances } = workload;
  if (nextRunAt !== null) return [scheduledLine(name, nextRunAt)];
  if (state !== "succeeded") return [`${name} is running: ${ready} of ${desired} ready`, ...(address === null ? [] : [address])];
  const [first, second] = instances;
  const log = first === undefined || second !== undefined ? [] : await logTail(connection, first);
  return [...log, `${name} has succeeded; its whole log: aether logs ${fullName}`];
}

async function brokenFailure(connection: Connection, instance: InstanceShown): Promise<Failure> {
  const { name, node, state } = instance;
  const workloadName = ownerName(instance.workload, instance);
  const cause = causeText(instance);
  const again = `it is tried again until you run a corrected file, or: aether workload stop ${workloadName}`;
  if (state === "refused") return new Failure(exit.failed, `${node} could not start ${name}: ${cause}`, again);
  if (state === "running") {
    const lines = [`${name} runs on ${node}, but is not ready: ${cause}`, ...(await logTail(connection, instance))];
    const hint = "it runs on, and is ready once the check passes; for a slow start, raise grace in [readiness]";
    return new Failure(exit.notReady, lines.join("\n"), hint);
  }
  const head = `${name} ${state === "failed" ? "has failed" : "keeps ending"} on ${node}: ${cause}`;
  const hints = [
    instance.exit?.oom === true ? "give it more memory" : [],
    instance.exit?.code === 0 ? 'a program that ends needs type = "job"' : [],
    state === "failed" ? `its whole log: aether logs ${workloadName}` : again,
  ];
  return new Failure(exit.failed, [head, ...(await logTail(connection, instance))].join("\n"), hints.flat().join("; "));
}

/** Hints for the reasons to wait that editing the workload file cannot fix. */
const remedies: Readonly<Record<string, string>> = {
  volume: "bring the node or the data back, promote a replica, or start empty: aether volume remove VOLUME",
  secret: "put the file on a node; docs/guides/maintenance/agent-workloads.md#secrets-stored-on-the-node says where",
  lost: "it goes on when the node is back or proven off; see: aether fence list",
  late: "they are overloaded or far away; see: aether node list",
  agents: "to see which are missing: aether agent abandon --dry-run",
};

async function waitingFailure({ api, context }: Connection, workload: WorkloadShown): Promise<Failure> {
  const { name, fullName = name, waiting, desired } = workload;
  if ((await ownTenant(context)) === undefined && (await orNull(readActiveAgents(api)))?.length === 0) {
    const hint = "it starts as soon as there is one: aether cluster scale --agents 1";
    return new Failure(exit.notReady, `${name} waits: workloads run on agents, and this cluster has none`, hint);
  }
  if (waiting === null) return new Failure(exit.notReady, `${name} has no due time yet`, "see: aether cluster status");
  const head = `${name} waits for a node${desired > 1 ? ` for ${waiting.instances} of ${desired} instances` : ""}:`;
  const lines = [head, ...waiting.reasons.map((reason) => `  ${printable(reason.text)}`), `it is tried again ${waiting.retry}`];
  const runningOn = workload.instances.filter((one) => one.ready && !isCurrent(one, workload)).length;
  // When all instances are ready, what waits is a change of their constraints.
  if (runningOn > 0 || (desired > 0 && workload.ready === desired)) {
    const hint = "the change goes on as soon as it can; to take it back, run the earlier file again";
    return new Failure(exit.notReady, [...lines, "the instances that wait run on unchanged"].join("\n"), hint);
  }
  const remedy = waiting.reasons.map(({ reason }) => remedies[reason]).find((each) => each !== undefined);
  return new Failure(
    exit.notReady,
    lines.join("\n"),
    remedy ?? `change the file and run it again, or give up: aether workload remove ${fullName}`,
  );
}

/** Empty when the node does not answer. */
export async function logTail({ context }: Connection, instance: InstanceShown): Promise<readonly string[]> {
  const { openStream } = await import("../exec/stream.ts");
  const opened = openStream(context, instance, { t: "logs", placement: instance.placement, lines: logLines, follow: false });
  const [log = ""] = (await orNull(opened.then(({ stdout, exited }) => Promise.all([text(stdout), exited])))) ?? [];
  const lines = log === "" ? [] : log.trimEnd().split(/\r?\n/);
  return lines.map((line) => `  | ${printable(line.slice(0, logLineCharsMax).replaceAll("\t", "  "))}`);
}

/** Whether its address takes connections from this computer. */
export async function isListening({ address, type, spec: { template } }: WorkloadShown): Promise<boolean> {
  const target = parseAddress(address?.replace(/^https?:\/\/|\/$/g, "") ?? "");
  if (target === null || type === "job" || template.ports[0]?.protocol === "udp") return true;
  const socket = connect({ ...target, signal: AbortSignal.timeout(1_000) });
  return await succeeds(once(socket, "connect")).finally(() => socket.destroy());
}
