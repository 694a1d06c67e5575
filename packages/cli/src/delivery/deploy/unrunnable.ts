/** A deployment that no node of the cluster can ever run fails at once, and does not wait for its deadline. */
import { samplesMax } from "@aether/core/internal/cluster/agent/sample-limit";
import type { DeploymentShown, DeployPlan } from "@aether/core/internal/delivery/application/shapes";
import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { clientOf, once, type Api } from "../../base/context/api.ts";
import type { Connection } from "../../base/context/connection.ts";
import { ownTenant } from "../../base/pki/person.ts";
import { readActiveAgents, readNodes } from "../../base/nodes/roster.ts";
import { orNull, readWorkload } from "../../base/placement/read.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { parsePools } from "@aether/core/internal/config/pool-settings";
import { titleOf } from "./text.ts";

interface Deploying {
  readonly connection: Connection;
  readonly call: Invocation;
  readonly shell: Shell;
}

/** A user who gives --timeout or --detach may be expecting more nodes to join, so the command does not give up early. */
const waitsOnPurpose = (call: Invocation): boolean => call.switched("detach") || call.duration("timeout") !== undefined;

/** Refuses, before anything is uploaded, if the cluster has no agent. One that is expected counts, and so does a pool with `max`. */
export async function checkAgents({ connection: { api, context }, call, shell }: Deploying, plan: DeployPlan): Promise<void> {
  // A tenant's people do not see nodes.
  if (plan.services.every(({ total }) => total === 0) || (await ownTenant(context)) !== undefined) return;
  const listed = await orNull(readNodes(api, { role: "agent", labels: [] }));
  if (listed === null || listed.nodes.some(({ agent }) => agent?.revoked !== true)) return;
  const { configuration } = await clientOf(api).cluster.get();
  if (parsePools(configuration)?.some(({ max = 0 }) => max > 0) === true) return;
  const message = "workloads run on agents, and this cluster has none";
  const hint = "add one: aether cluster scale --agents 1";
  if (call.switched("dry-run") || waitsOnPurpose(call)) return shell.err(`warning: ${message}; ${hint}\n`);
  throw new Failure(exit.notReady, `${message}; nothing was changed`, hint);
}

const unmatched = "change its [services.constraints], or give a node what they ask for: aether node label NODE KEY=VALUE";
const missing = "install what is missing on a node, or change the blueprint; then deploy again";

const lacks = [
  "program",
  "user",
  "folder",
  "device",
  "capability",
  "driver",
  "container",
  "vm",
  "qemu",
  "firecracker",
  "virtiofs",
];

/** A hint for each reason why a node does not bid. Only permanent reasons are listed: those that waiting or freed capacity cannot change. */
const remedies: Readonly<Record<string, string>> = {
  ...Object.fromEntries(["pool", "class", "node", "labels"].map((reason) => [reason, unmatched])),
  ...Object.fromEntries(lacks.map((reason) => [reason, missing])),
  processor: "use an image for the nodes' processor, or add a node that has the image's; then deploy again",
  isolation: "fix that on a node, accept the risk, or use a container; then deploy again",
};

function remedyFor(reason: string): string | undefined {
  const forOldAgents = "upgrade the agents (docs/handbook/upgrades.md); then deploy again";
  return remedies[reason] ?? (reason.startsWith("level-") ? forOldAgents : undefined);
}

/** Rolls it back, so that the corrected blueprint does not queue behind it, and throws. Returns if some node may still take it. */
export async function giveUpIfUnrunnable({ connection: { api }, call }: Deploying, deployment: DeploymentShown): Promise<void> {
  const { id, workload, state } = deployment;
  // Only `aether deploy`, whose path has one word, gives up. The commands under `aether app` keep following.
  if (state !== "preparing" || call.command.path.length > 1 || waitsOnPurpose(call)) return;
  const shown = await orNull(readWorkload(api, workload));
  const reasons = shown?.waiting?.reasons ?? [];
  // A release in place shares its workload with the instances that it is to replace.
  if (shown === null || shown.instances.some(({ revision }) => revision === shown.revision) || reasons.length === 0) return;
  // With `per_node` the reasons are those of single nodes, and the others may still be loading the release.
  const unfitCount = reasons.reduce((sum, { nodes }) => sum + nodes, 0);
  if (shown.spec.type === "daemon" && unfitCount < shown.desired) return;
  const hints = await Promise.all(reasons.map(async ({ reason }) => remedyFor(reason) ?? (await oversized(api, reason, shown))));
  if (hints.includes(undefined)) return;
  await clientOf(api).deployments.rollback(id, once({ body: { reason: "no node can run it" } }));
  const lines = [
    `${titleOf(deployment)} is rolled back: no node can run it`,
    ...reasons.map(({ text }) => `  ${printable(text)}`),
  ];
  throw new Failure(exit.failed, lines.join("\n"), [...new Set(hints)].join("; "));
}

/** The remedy if one instance asks for more than any node has in all. A node that is merely full may get room, and so may an unknown one. */
async function oversized(api: Api, reason: string, { spec }: WorkloadShown): Promise<string | undefined> {
  if (reason !== "cpu" && reason !== "memory") return undefined;
  const names = ((await orNull(readActiveAgents(api))) ?? []).map(({ name }) => name);
  if (names.length === 0 || names.length > samplesMax) return undefined;
  const { samples = [] } = (await orNull(clientOf(api).agents.telemetry({ query: { names: names.join(",") } }))) ?? {};
  const { cpuMillis, memoryBytes } = spec.template.resources;
  const tooSmall = samples.filter(({ telemetry }) => {
    const has = reason === "cpu" ? telemetry?.cpu.count : telemetry?.memory.totalBytes;
    const asked = reason === "cpu" ? cpuMillis / 1_000 : memoryBytes;
    return typeof has === "number" && has < asked;
  });
  return tooSmall.length === names.length
    ? `no node has that much ${reason}: lower it in the blueprint; see: aether node top`
    : undefined;
}

/** A release with `per_node` completes without the nodes that cannot run it. */
export function formatUnfitNodes({ name, spec, waiting }: WorkloadShown): string {
  if (spec.type !== "daemon" || waiting === null) return "";
  return `warning: ${name} does not run on every node: ${printable(waiting.reasons.map(({ text }) => text).join("; "))}\n`;
}
