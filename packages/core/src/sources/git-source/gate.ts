/** Why a commit's plan waits for a person. */
import { hash } from "node:crypto";
import { ServiceRemovalOrdered } from "../../delivery/application/events.ts";
import { entrances } from "../../delivery/ingress/state.ts";
import { canonicalJson } from "../../kernel/canonical-json.ts";
import type { World } from "../../kernel/world.ts";
import { noStakes, unconfirmedVolumes, type Stakes } from "../../cluster/consent/shapes.ts";
import { formatServingAtStake, formatStakes } from "../../storage/consent/text.ts";
import type { Planned } from "../apply/plan.ts";
import { idOf } from "../object/object.ts";
import { ownerships } from "../ownership/state.ts";
import type { ApplyGitCommit } from "./commands.ts";
import { findProjectReasons } from "./compose-projects.ts";
import { faultsMax } from "./events.ts";
import { cutLines } from "./lines.ts";
import { prunesServing } from "../../old-data/source-pruning.ts";
import { actorOf, type GitSource } from "./state.ts";
import { formatVolumeReasons, volumeLinesMin } from "./volume-reasons.ts";

export interface Gate {
  /** Empty: the commit may be applied. */
  readonly reasons: readonly string[];
  /** What an approval quotes. */
  readonly digest: string;
  /** The ids that an approval must name. */
  readonly volumes: readonly string[];
}

const removalsMax = 5;

export function findGate(world: World, source: GitSource, command: typeof ApplyGitCommit.Type, planned: Planned): Gate {
  const { stakes = noStakes, revision } = planned.plan;
  const volumes = unconfirmedVolumes(stakes);
  const stopped = prunesServing(world, source.row) ? [] : stakes.serving.filter(({ stops }) => stops).map(formatServingAtStake);
  const others = cutLines([
    ...findProjectReasons(source, command.projects ?? [], planned.plan),
    ...findGateReasons(world, source, command, planned),
    ...stopped,
  ]);
  const reasons = cutLines([...formatVolumeReasons(volumes, Math.max(volumeLinesMin, faultsMax - others.length)), ...others]);
  // A volume's usage changes with each write, so an approval that quoted it would never hold.
  const quoted = formatStakes({ volumes: volumes.map((stake) => ({ ...stake, usedBytes: null })), serving: [] });
  const digest = hash("sha256", canonicalJson([command.commit.id, revision, [...quoted, ...others]])).slice(0, 16);
  return { reasons, digest, volumes: volumes.map(({ volume }) => volume) };
}

/** What is at stake and waits for nobody, such as the empty volumes of new instances. */
export function noteStakes(world: World, { row }: GitSource, { volumes, serving }: Stakes = noStakes): readonly string[] {
  const noted = prunesServing(world, row) ? serving : serving.filter(({ stops }) => !stops);
  return formatStakes({ volumes: volumes.filter(({ needsConsent }) => !needsConsent), serving: noted });
}

function findGateReasons(
  world: World,
  { id, row }: GitSource,
  { descends, base, mentions = [] }: typeof ApplyGitCommit.Type,
  { plan, events, warningKinds }: Planned,
): readonly string[] {
  const objects = plan.changes.filter(({ action }) => action === "remove");
  // An application counts as its services, so that emptying a blueprint is a mass removal too.
  const removals =
    objects.filter(({ kind }) => kind !== "application").length +
    events.filter(({ type }) => type === ServiceRemovalOrdered.type).length;
  const owned = world.countBy(ownerships, "owner", actorOf(id, row.spec).name);
  const { pruneMax } = row.spec;
  const closed = prunesServing(world, row) ? [] : objects.filter(({ kind }) => kind === entrances.name);
  const reasons = [
    !descends && `the history was rewound or rewritten: it does not descend from the applied commit ${base?.slice(0, 12)}`,
    removals > (pruneMax ?? removalsMax) &&
      `it removes ${removals} ${removals === 1 ? "object" : "objects"}, and the limit is ${pruneMax ?? removalsMax}`,
    pruneMax === undefined && 2 * objects.length > owned && `it removes ${objects.length} of the source's ${owned} objects`,
    row.isRestored && removals > 0 && "it is the first to remove anything after a restore",
    ...closed.map(({ name }) => `it closes the entrance on ${name}`),
    ...mentions
      .filter(({ object }) => objects.some((each) => idOf(each) === object))
      .map(
        ({ object, file }) =>
          `it removes ${object.replace("/", " ")}, whose name is in ${file}, which is left out as another tool's`,
      ),
    // What `aether apply` would ask a person, such as a consent to wipe disks. Removals are counted above, and a commit may replace a release.
    ...[...plan.warnings, ...(plan.rollouts ?? [])].filter((warning) => !warningKinds.has(warning)),
  ];
  return [...new Set(reasons.filter((reason) => reason !== false))];
}
