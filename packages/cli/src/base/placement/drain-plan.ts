/** What a drain would do to each instance, as far as the cluster knows before any auction. */
import type { DrainFit } from "@aether/core/internal/sources/apply/shapes";
import type { InstanceShown, WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { slotOf } from "@aether/core/internal/workloads/spec/storage";
import { clientOf, type Api } from "../context/api.ts";
import { allItems } from "../context/list-items.ts";
import { confirm } from "../terminal/confirm.ts";
import { counted } from "../terminal/counted.ts";
import { printable } from "../terminal/printable.ts";
import type { Shell } from "../terminal/shell.ts";
import { explainHeldStop } from "./availability.ts";
import { orNull, readCarried, readWorkload, tiesTo, workloadsRoute } from "./read.ts";

export interface DrainStep {
  readonly instance: string;
  readonly kind: WorkloadShown["kind"];
  /** `move`: another instance replaces it. `wait`: it runs on, and holds up the drain. `finish`: it runs to its end. */
  readonly action: "migrate" | "move" | "stop" | "wait" | "finish";
  /** The same for people, with the reason. */
  readonly text: string;
  /** It stops, and can run on no other node. Not set for a daemon, which belongs to its node. */
  readonly staysDown?: true;
  /** Its node has so many instances that the members did not check for each whether another node fits. */
  readonly unchecked?: true;
  /** The snapshots of its DRBD volumes, which stay on the node, each as VOLUME@NAME. */
  readonly stayingSnapshots?: readonly string[];
}

type Outcome = Omit<DrainStep, "instance" | "kind">;
type Unplaced = DrainFit["unplaced"][number];

/** Of the instances on these nodes, and of the machines in the pool. */
export async function planDrain(api: Api, nodes: readonly string[], pool?: string): Promise<readonly DrainStep[]> {
  const names = new Set<string>();
  const steps = new Array<DrainStep>();
  for (const node of nodes) for (const { workload } of (await readCarried(api, node)).instances) names.add(workload);
  if (pool !== undefined)
    for (const { name, kind } of (await allItems(api, workloadsRoute)).items) if (kind === "vm") names.add(name);
  const { unplaced, uncheckedNodes } = await readFits(api, nodes);
  for (const name of [...names].toSorted()) {
    const workload = await readWorkload(api, name);
    const isDrained = ({ node }: InstanceShown): boolean => nodes.includes(node) || workload.spec.constraints.pool === pool;
    for (const instance of workload.instances.filter((each) => isDrained(each) && !hasEnded(each))) {
      const planned = planStep(instance, workload, unplaced.get(instance.name));
      const outcome = uncheckedNodes.has(instance.node) ? withDoubt(planned) : planned;
      steps.push({ instance: instance.name, kind: workload.kind, ...withStayingSnapshots(outcome, instance, workload) });
    }
  }
  return steps;
}

/** A line for each instance that would stay down or leave snapshots behind, and each machine that would be switched off. */
export const warnOfStops = async (api: Api, nodes: readonly string[], pool?: string): Promise<string> =>
  formatWarnings(await readSteps(api, nodes, pool));

/**
 * The same for a drain that stops whatever still runs after `deadline`, such as "2 minutes". The instances in `migrated` will have left the
 * node before it begins.
 */
export async function warnOfDeadline(api: Api, node: string, deadline: string, migrated: readonly string[]): Promise<string> {
  const steps = (await readSteps(api, [node])).filter(({ instance }) => !migrated.includes(instance));
  const cutShort = steps.filter(({ action }) => action === "wait" || action === "finish");
  const warnings = cutShort.map(
    ({ instance }) => `warning: ${instance} is stopped if it still runs on ${node} after ${deadline}\n`,
  );
  return formatWarnings(steps) + warnings.join("");
}

/**
 * Prints those lines, and asks a person before an instance is left without a node. A script is not asked, because those that drain a
 * database's node or a last node must keep working. Nor is anybody asked who would not see the question.
 */
export async function confirmStops(api: Api, shell: Shell, node: string, yes: boolean): Promise<void> {
  const steps = await readSteps(api, [node]);
  shell.err(formatWarnings(steps));
  const down = steps.filter(({ staysDown }) => staysDown === true);
  if (down.length === 0 || !shell.inIsTerminal || !shell.errIsTerminal) return;
  await confirm(shell, `this stops ${counted(down.length, "instance")} that can run nowhere else`, yes);
}

/** The warning is only a courtesy, so a plan that cannot be read gives none. */
async function readSteps(api: Api, nodes: readonly string[], pool?: string): Promise<readonly DrainStep[]> {
  return (await orNull(planDrain(api, nodes, pool))) ?? [];
}

const needsWarning = ({ kind, action, staysDown, stayingSnapshots }: DrainStep): boolean =>
  staysDown === true || stayingSnapshots !== undefined || (kind === "vm" && action === "stop");

function formatWarnings(steps: readonly DrainStep[]): string {
  const warnings = steps
    .filter(needsWarning)
    .map(({ instance, kind, text }) => `${kind === "vm" ? "the machine " : ""}${instance} ${printable(text)}`);
  const uncheckedCount = steps.filter(({ unchecked }) => unchecked === true).length;
  if (uncheckedCount > 0)
    warnings.push(`the node has too many instances to check each: ${counted(uncheckedCount, "instance")} may find no other node`);
  return warnings.map((warning) => `warning: ${warning}\n`).join("");
}

/** `unplaced` is by instance. Each node is judged as if it drained alone. Members before 0.7.0 cannot tell. */
async function readFits(api: Api, nodes: readonly string[]) {
  const unplaced = new Map<string, Unplaced>();
  const uncheckedNodes = new Set<string>();
  for (const node of nodes) {
    const fit = await orNull(clientOf(api).plans.drain(node));
    for (const each of fit?.unplaced ?? []) unplaced.set(each.instance, each);
    if (fit?.complete === false) uncheckedNodes.add(node);
  }
  return { unplaced, uncheckedNodes };
}

/** A move is not promised without evidence that another node fits. */
const withDoubt = (outcome: Outcome): Outcome =>
  outcome.action === "move" ? { ...outcome, text: `${outcome.text}, if one fits`, unchecked: true } : outcome;

function withStayingSnapshots(outcome: Outcome, { name, node }: InstanceShown, { volumes }: WorkloadShown): Outcome {
  const stayingSnapshots = volumes.flatMap((volume) => {
    if (volume.stayingSnapshots === undefined || volume.node !== node || !name.endsWith(`.${slotOf(volume.id)}`)) return [];
    return volume.stayingSnapshots.map((snapshot) => `${volume.id}@${snapshot}`);
  });
  if (stayingSnapshots.length === 0) return outcome;
  const text = `${outcome.text}; these snapshots stay on ${node}, and no other node can restore them: ${stayingSnapshots.join(", ")}`;
  return { ...outcome, text, stayingSnapshots };
}

const hasEnded = ({ state }: InstanceShown): boolean => ["succeeded", "failed", "stopped"].includes(state);

function planStep(instance: InstanceShown, workload: WorkloadShown, unplaced: Unplaced | undefined): Outcome {
  const { type, kind, spec, volumes } = workload;
  const { node, migration } = instance;
  if (type === "job") return { action: "finish", text: "runs to its end" };
  if (type === "daemon") return { action: "stop", text: "stops last, since it is a daemon" };
  if (unplaced !== undefined) return planWithoutTarget(instance, unplaced);
  const stays = spec.template.stay === true || volumes.some((each) => tiesTo(node, each));
  const stop = stays ? `stops until ${node} is back on duty` : "stops, and boots on another node";
  const stopping = (text: string): Outcome => ({ action: "stop", text, ...(stays && { staysDown: true }) });
  // The members' estimate leaves out an instance with a synchronous copy, which can move only to where that copy is.
  const followsCopy = volumes.some((each) => each.node === node && each.hasCurrentCopy === true);
  const move = followsCopy ? "moves to the node of its copy, if it fits there" : "moves to another node";
  const stopsFirst = stays || spec.template.singleton || spec.template.volumes.length > 0;
  const held = stopsFirst && kind !== "vm" ? explainHeldStop(instance, workload) : undefined;
  if (held !== undefined) {
    const text = `runs on, and the drain waits: ${held}; then it ${stays ? stop : move}`;
    return { action: "wait", text, ...(stays && { staysDown: true }) };
  }
  if (kind !== "vm") return stays ? stopping(stop) : { action: "move", text: move };
  const loss = describeLoss(instance);
  if (spec.onDrain === "stop") return stopping(`${stop}, since on_drain is "stop"${loss}`);
  // Members before 0.6.0 send no `migration`.
  const { blocker, holdsUpDrain } = migration ?? { blocker: "the members are older than 0.6.0", holdsUpDrain: false };
  if (blocker === null)
    return { action: "migrate", text: `migrates live; if that fails, ${holdsUpDrain ? "the drain waits" : `it ${stop}${loss}`}` };
  return holdsUpDrain
    ? { action: "wait", text: `runs on, and the drain waits: ${blocker}` }
    : stopping(`${stop}, since it cannot migrate: ${blocker}${loss}`);
}

function planWithoutTarget(instance: InstanceShown, { stops, reasons }: Unplaced): Outcome {
  const why = `no other node is known to fit (${reasons.join("; ")})`;
  if (!stops || instance.migration?.holdsUpDrain === true)
    return { action: "wait", text: `runs on, and the drain waits: ${why}` };
  return { action: "stop", text: `stops and stays down, since ${why}${describeLoss(instance)}`, staysDown: true };
}

const describeLoss = ({ migration }: InstanceShown): string => (migration?.rootDisk === "lost" ? "; its root disk is lost" : "");
