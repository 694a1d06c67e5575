/** Migrates the volumes of a node to other nodes, before `aether node replace` gives up its disk. */
import { randomBytes } from "node:crypto";
import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import type { MovePlanShown } from "@aether/core/internal/migration/volume/routes";
import { formatUsers } from "@aether/core/internal/migration/volume/users-text";
import { unconfirmedVolumes, withoutSetAside, type VolumeAtStake } from "@aether/core/internal/cluster/consent/shapes";
import { clientOf, once, type Api, type NodeAnswer } from "../../base/context/api.ts";
import { allItems } from "../../base/context/list-items.ts";
import { orNull } from "../../base/placement/read.ts";
import { volumesRoute } from "../../base/placement/volumes.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { waitFor } from "../../base/terminal/wait.ts";
import { watchProgress } from "../../workloads/migration/follow.ts";
import { leftBehindLines } from "../../workloads/migration/left-behind.ts";
import { readDiskStakes } from "../../storage/volume/disk-stakes.ts";

export interface VolumeMoves {
  /** One for each instance, whose volumes go together. */
  readonly moves: readonly MovePlanShown[];
  /** The volumes that cannot migrate. */
  readonly stuck: readonly VolumeAtStake[];
}

/** In these phases a migration is over, and its source keeps a copy for a time or for a person. */
const keptPhases = new Set(["verified", "disputed"]);
const discardMs = 120_000;

/** Tells on stderr what will move, and why the rest cannot. It changes nothing. */
export async function planVolumeMoves(
  api: Api,
  shell: Shell,
  node: NodeAnswer,
  givenUp: readonly string[],
): Promise<VolumeMoves> {
  // A migration that an interrupted run began holds its volumes, which would then look as if they could not move.
  if (node.agent?.contact === "reachable") await awaitMigrations(api, shell, node.name);
  const moves: MovePlanShown[] = [];
  const stuck: VolumeAtStake[] = [];
  for (const stake of unconfirmedVolumes(withoutSetAside(await readDiskStakes(api, node.name)))) {
    if (moves.some(({ volumes }) => volumes.some(({ id }) => id === stake.volume))) continue;
    const plan = await orRefusal(clientOf(api).volumeMigrations.plan(stake.volume, { query: {} }));
    if (plan instanceof Failure) {
      const isWanted = unconfirmedVolumes({ volumes: [stake], serving: [] }, givenUp).length > 0;
      // Only a kept copy is in the way of such a volume, so the user is not offered to give up the live data.
      if (isWanted && node.agent?.contact === "reachable" && (await hasKeptCopy(api, stake.volume)))
        throw new Failure(exit.rejected, `${stake.volume} cannot move yet: ${plan.message}; nothing was changed`, plan.hint);
      stuck.push(stake);
      tellWhyNot(shell, stake.volume, `${plan.message}; ${plan.hint}`);
    } else {
      moves.push(plan);
      shell.err(formatMove(plan));
    }
  }
  return { moves, stuck };
}

/** A volume whose migration fails stays on the node, and stderr says why. So the caller must ask again what the disk has. */
export async function moveVolumes(api: Api, shell: Shell, node: string, moves: readonly MovePlanShown[]): Promise<void> {
  for (const { volumes } of moves) {
    const volume = volumes[0]?.id ?? "";
    const id = randomBytes(4).toString("hex");
    // The source's disk is about to be erased, so it keeps its copy only until both sides have read all the data again.
    const started = await orRefusal(clientOf(api).volumeMigrations.start(id, once({ body: { volume, keepMs: 0 } })));
    if (started instanceof Failure) tellWhyNot(shell, volume, started.message);
    else
      await followMove(
        api,
        shell,
        id,
        volumes.map((each) => each.id),
      );
  }
  if (moves.length > 0) await awaitMigrations(api, shell, node);
}

async function followMove(api: Api, shell: Shell, id: string, volumes: readonly string[]): Promise<void> {
  const [volume = ""] = volumes;
  const ended = await watchProgress(api, id, shell);
  const why = ended.targets[0]?.why || ended.why;
  if (ended.state === "needs-operator")
    throw new Failure(
      exit.failed,
      `the migration of ${volume} needs you, and no node was stopped: ${why}`,
      `see: aether volume show ${volume}`,
    );
  if (ended.state === "completed") shell.err(volumes.map((each) => `${each} has moved\n`).join(""));
  else tellWhyNot(shell, volume, why);
}

/** Waits until the migrations from and to this node have ended, and it has deleted the copies that nobody is to keep. */
async function awaitMigrations(api: Api, shell: Shell, node: string): Promise<void> {
  for (const id of await listOpenMigrations(api, node))
    if ((await orNull(clientOf(api).operations.get(id))) !== null) await watchProgress(api, id, shell);
  const waiting = { what: `the migrations of ${node} have ended`, withinMs: discardMs, everyMs: 250, hint: "run this again" };
  await waitFor(waiting, async () => {
    const [open] = await listOpenMigrations(api, node);
    return open === undefined ? { ready: null } : { waiting: `see: aether operation show ${open}` };
  });
}

async function hasKeptCopy(api: Api, volume: string): Promise<boolean> {
  const { items } = await allItems(api, volumesRoute, {});
  return items.some(({ id, spareCopy }) => id === volume && keptPhases.has(spareCopy?.phase ?? ""));
}

async function listOpenMigrations(api: Api, node: string): Promise<readonly string[]> {
  const { items } = await allItems(api, volumesRoute, {});
  return items.flatMap((volume) => {
    const { spareCopy } = volume;
    if (spareCopy === undefined || keptPhases.has(spareCopy.phase)) return [];
    // The spare copy is the target's until the commit, and the source's after it.
    const isCopyingAway = volume.node === node && spareCopy.phase !== "discarding" && spareCopy.phase !== "aborted";
    return spareCopy.node === node || isCopyingAway ? [spareCopy.migration] : [];
  });
}

function formatMove(plan: MovePlanShown): string {
  const { volumes, mode, leftBehind } = plan;
  const instance = formatUsers(plan);
  const pause = mode === "live" ? "pauses" : "stops";
  const effect = instance === null ? "" : `; ${instance} ${pause} for the last changes`;
  const names = volumes.map(({ id, sizeBytes }) => `${id} (${bytesText(sizeBytes)})`).join(", ");
  const warnings = leftBehindLines(leftBehind).map(
    (line) => `warning: ${line}, in a copy that is erased only with your consent\n`,
  );
  return `first to move to another node: ${names}${effect}\n${warnings.join("")}`;
}

const tellWhyNot = (shell: Shell, volume: string, why: string): void => shell.err(`${volume} cannot move: ${printable(why)}\n`);

/** Any other failure, such as a lost connection, says nothing about the volume. It must not lead to an offer to give that up. */
const orRefusal = <A>(answer: Promise<A>): Promise<A | Failure> =>
  answer.catch((error: unknown) => {
    if (error instanceof Failure && (error.code === exit.rejected || error.code === exit.notFound)) return error;
    throw error;
  });
