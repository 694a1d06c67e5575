/** Has a drain move the volumes of a node, before `aether node replace` gives up its disk. */
import { unconfirmedVolumes, withoutSetAside, type VolumeAtStake } from "@aether/core/internal/cluster/consent/shapes";
import type { PlannedMove } from "@aether/core/internal/maintenance/drain-plan/shapes";
import { formatMove } from "@aether/core/internal/maintenance/drain-plan/steps";
import { shownVolumeName } from "@aether/core/internal/workloads/names/words";
import { clientOf, type Api, type NodeAnswer } from "../../base/context/api.ts";
import { allItems } from "../../base/context/list-items.ts";
import { drain } from "../../base/members/drain.ts";
import { followNode } from "../../base/members/row.ts";
import { VolumeMoves } from "../../base/placement/volume-moves.ts";
import { volumesRoute } from "../../base/placement/volumes.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { follow } from "../../base/terminal/progress.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { readDiskStakes } from "../../storage/volume/disk-stakes.ts";
import { leftBehindLines } from "../../base/placement/left-behind.ts";

export interface PlannedVolumes {
  readonly moves: readonly PlannedMove[];
  /** The volumes that cannot migrate. */
  readonly stuck: readonly VolumeAtStake[];
}

/** In these phases a migration is over, and its source keeps a copy for a time or for a person. */
const keptPhases = new Set(["verified", "disputed"]);
/** How long a volume may wait for its turn: a job may have it, or another instance of its service may be starting. */
const withinMs = 600_000;

/** Tells on stderr what will move, and why the rest cannot. It changes nothing. */
export async function planVolumeMoves(
  api: Api,
  shell: Shell,
  node: NodeAnswer,
  givenUp: readonly string[],
): Promise<PlannedVolumes> {
  const stakes = unconfirmedVolumes(withoutSetAside(await readDiskStakes(api, node.name)));
  // A cloud disk is not at stake, but its instances should run on until another node can take it.
  if (stakes.length === 0 && !(await hasCloudDisk(api, node))) return { moves: [], stuck: [] };
  const { volumeMoves = [] } = await clientOf(api).plans.drain(node.name);
  for (const move of volumeMoves) shell.err(`${printable(formatMove(move))}\n`);
  const moves = volumeMoves.filter(({ whyNot }) => whyNot === undefined);
  for (const line of moves.flatMap(({ leftBehind }) => leftBehindLines(leftBehind)))
    shell.err(`warning: ${line}, in a copy that is erased only with your consent\n`);
  const moving = new Set(moves.flatMap(({ volumes }) => volumes.map(({ id }) => id)));
  const stuck = stakes.filter(({ volume }) => !moving.has(volume));
  if (node.agent?.contact === "reachable")
    await refuseKeptCopy(api, unconfirmedVolumes({ volumes: stuck, serving: [] }, givenUp));
  return { moves, stuck };
}

/** Begins the node's drain, and waits for its volumes only. One may stay after all, so the caller must ask again what the disk has. */
export async function moveVolumes(
  api: Api,
  progress: ReturnType<typeof follow>,
  name: string,
  stuck: readonly VolumeAtStake[],
): Promise<void> {
  const inform = (text: string): void => progress.inform(text);
  await drain(api, name, { reason: "node replace", detached: true, withinMs, inform });
  const knownToStay = stuck.map(({ volume }) => volume);
  const moves = new VolumeMoves(api, name, progress.printLine, knownToStay);
  await followNode({ api, name, what: `the volumes of ${name} have moved`, withinMs, inform }, async () => {
    const left = await moves.poll();
    return left === undefined ? { ready: null } : { waiting: left.text, advanced: left.advanced || left.busy };
  });
}

async function hasCloudDisk(api: Api, { name, agent }: NodeAnswer): Promise<boolean> {
  if (agent?.contact !== "reachable") return false;
  const { items } = await allItems(api, volumesRoute, {});
  return items.some(({ node, disk }) => node === name && disk !== undefined);
}

/** Only a kept copy is in the way of such a volume, so the user is not offered to give up the live data. */
async function refuseKeptCopy(api: Api, stuck: readonly VolumeAtStake[]): Promise<void> {
  if (stuck.length === 0) return;
  const { items } = await allItems(api, volumesRoute, {});
  const kept = items.find(
    ({ id, spareCopy }) => stuck.some(({ volume }) => volume === id) && keptPhases.has(spareCopy?.phase ?? ""),
  );
  if (kept === undefined) return;
  throw new Failure(
    exit.rejected,
    `${shownVolumeName(kept)} cannot move yet: ${kept.spareCopy?.node} keeps its copy from an earlier migration; nothing was changed`,
    `if the present data is intact, first: aether volume remove ${shownVolumeName(kept)} --kept-copy`,
  );
}
