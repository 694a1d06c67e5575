/**
 * What a drain would do to each instance, as far as the cluster knows before any auction. It reads only answers of the API, so that the
 * command and the dashboard give the same warnings.
 */
import { slotOf } from "../../workloads/spec/storage.ts";
import type { InstanceShown, WorkloadShown } from "../../workloads/workload/shapes.ts";
import { bytesText } from "../../kernel/text/bytes-text.ts";
import type { PlannedMove } from "./shapes.ts";
import { explainHeldStop, tiesTo } from "./availability.ts";
import { hasHomeNode } from "../../workloads/spec/node-folders.ts";
import { shownVolumeName } from "../../workloads/names/words.ts";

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

interface Unplaced {
  readonly instance: string;
  readonly stops: boolean;
  readonly reasons: readonly string[];
}

export interface DrainReads {
  instancesOn(node: string): Promise<readonly InstanceShown[]>;
  workload(name: string): Promise<WorkloadShown>;
  /** As if the node drained alone. Null if the cluster does not say. */
  fit(node: string): Promise<Fit | null>;
}

interface Fit {
  readonly unplaced: readonly Unplaced[];
  readonly complete?: boolean;
  readonly volumeMoves?: readonly PlannedMove[];
}

export interface DrainScope {
  readonly nodes: readonly string[];
  /** Those of `machines` that are in the pool count too. */
  readonly pool?: { readonly name: string; readonly machines: readonly string[] };
  /** The volumes stay on the nodes, as in a reboot. */
  readonly keepsVolumes: boolean;
}

export interface DrainPlan {
  readonly steps: readonly DrainStep[];
  readonly volumeMoves: readonly PlannedMove[];
}

export async function planSteps(reads: DrainReads, { nodes, pool, keepsVolumes }: DrainScope): Promise<DrainPlan> {
  const volumeMoves: PlannedMove[] = [];
  const names = new Set(pool?.machines);
  const unplaced = new Map<string, Unplaced>();
  const uncheckedNodes = new Set<string>();
  for (const node of nodes) {
    for (const { workload } of await reads.instancesOn(node)) names.add(workload);
    const fit = await reads.fit(node);
    for (const each of fit?.unplaced ?? []) unplaced.set(each.instance, each);
    if (fit?.complete === false) uncheckedNodes.add(node);
    // A cloud disk moves with any drain, because nothing is copied.
    volumeMoves.push(
      ...(fit?.volumeMoves ?? []).filter(({ movesDisk, to }) => !keepsVolumes || (movesDisk === true && to !== undefined)),
    );
  }
  const steps = new Array<DrainStep>();
  for (const name of [...names].toSorted()) {
    const workload = await reads.workload(name);
    const isDrained = ({ node }: InstanceShown): boolean => nodes.includes(node) || workload.spec.constraints.pool === pool?.name;
    for (const instance of workload.instances.filter((each) => isDrained(each) && !hasEnded(each))) {
      const move = volumeMoves.find(({ users, whyNot }) => whyNot === undefined && users.includes(instance.name));
      const planned = planStep(instance, workload, unplaced.get(instance.name), move);
      const outcome = uncheckedNodes.has(instance.node) ? withDoubt(planned) : planned;
      steps.push({ instance: instance.name, kind: workload.kind, ...withStayingSnapshots(outcome, instance, workload) });
    }
  }
  return { steps, volumeMoves };
}

/** "db.0.data (1 GiB) moves to n3, most likely", or why it does not. */
export function formatMove({ volumes, to, whyNot, movesDisk }: PlannedMove): string {
  if (whyNot !== undefined) return `${volumes.map(shownVolumeName).join(", ")} cannot move: ${whyNot}`;
  const names = volumes.map(({ id, fullName = id, sizeBytes }) => `${fullName} (${bytesText(sizeBytes)})`).join(", ");
  const verb = volumes.length === 1 ? "moves" : "move";
  // The plan only estimates the target. The nodes' bids decide it.
  if (movesDisk !== true) return `${names} ${verb} to ${to === undefined ? "another node" : `${to}, most likely`}`;
  return `${names} ${verb} to ${to ?? "a new node in the same zone"} with the cloud disk, and nothing is copied`;
}

export const formatClosingEntrance = (node: string): string =>
  `the entrance ${node} takes no visitors until you undrain the node`;

const needsWarning = ({ kind, action, staysDown, stayingSnapshots }: DrainStep): boolean =>
  staysDown === true || stayingSnapshots !== undefined || (kind === "vm" && action === "stop");

export function listWarnings(steps: readonly DrainStep[]): readonly string[] {
  const warnings = steps
    .filter(needsWarning)
    .map(({ instance, kind, text }) => `${kind === "vm" ? "the machine " : ""}${instance} ${text}`);
  const uncheckedCount = steps.filter(({ unchecked }) => unchecked === true).length;
  if (uncheckedCount > 0)
    warnings.push(
      `the node has too many instances to check each: ${uncheckedCount} instance${uncheckedCount === 1 ? "" : "s"} may find no other node`,
    );
  return warnings;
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

/** `volumeMove` takes the instance's volumes to another node. */
function planStep(instance: InstanceShown, workload: WorkloadShown, unplaced?: Unplaced, volumeMove?: PlannedMove): Outcome {
  const { type, kind, spec, volumes } = workload;
  const { node, migration } = instance;
  if (type === "job") return { action: "finish", text: "runs to its end" };
  if (type === "daemon") return { action: "stop", text: "stops last, since it is a daemon" };
  if (unplaced !== undefined) return planWithoutTarget(instance, unplaced);
  const isTiedByVolume = volumeMove === undefined && volumes.some((each) => tiesTo(node, each));
  const stays = hasHomeNode(spec) || migration?.rootDisk === "kept" || isTiedByVolume;
  const stop = stays ? `stops until ${node} is back on duty` : "stops, and boots on another node";
  const stopping = (text: string): Outcome => ({ action: "stop", text, ...(stays && { staysDown: true }) });
  const move = describeMove(instance, workload, volumeMove);
  const stopsFirst = stays || spec.template.singleton || spec.template.volumes.length > 0;
  const held = stopsFirst && kind !== "vm" ? explainHeldStop(instance, workload) : undefined;
  if (held !== undefined) {
    const text = `runs on, and the drain waits: ${held}; then it ${stays ? stop : move}`;
    return { action: "wait", text, ...(stays && { staysDown: true }) };
  }
  if (kind !== "vm") return stays ? stopping(stop) : { action: "move", text: move };
  const loss = describeLoss(instance);
  if (spec.onDrain === "stop") return stopping(`${stop}, since on_drain is "stop"${loss}`);
  const { blocker, holdsUpDrain } = migration ?? { blocker: "it does not run", holdsUpDrain: false };
  if (blocker === null)
    return { action: "migrate", text: `migrates live; if that fails, ${holdsUpDrain ? "the drain waits" : `it ${stop}${loss}`}` };
  return holdsUpDrain
    ? { action: "wait", text: `runs on, and the drain waits: ${blocker}` }
    : stopping(`${stop}, since it cannot migrate: ${blocker}${loss}`);
}

function describeMove({ node }: InstanceShown, { volumes }: WorkloadShown, volumeMove: PlannedMove | undefined): string {
  if (volumeMove?.movesDisk === true) return "stops while its cloud disk moves, and starts there";
  if (volumeMove !== undefined)
    return "moves with its volumes, and stops for their last changes: requests that need it fail until it is ready again";
  // The members' estimate leaves out an instance with a synchronous copy, which can move only to where that copy is.
  const followsCopy = volumes.some((each) => each.node === node && each.hasCurrentCopy === true);
  return followsCopy ? "moves to the node of its copy, if it fits there" : "moves to another node";
}

function planWithoutTarget(instance: InstanceShown, { stops, reasons }: Unplaced): Outcome {
  const why = `no other node is known to fit (${reasons.join("; ")})`;
  if (!stops || instance.migration?.holdsUpDrain === true)
    return { action: "wait", text: `runs on, and the drain waits: ${why}` };
  return { action: "stop", text: `stops and stays down, since ${why}${describeLoss(instance)}`, staysDown: true };
}

const describeLoss = ({ migration }: InstanceShown): string => (migration?.rootDisk === "lost" ? "; its root disk is lost" : "");
