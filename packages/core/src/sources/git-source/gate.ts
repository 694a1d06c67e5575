/** Why a commit's plan waits for a person. */
import { ServiceRemovalOrdered } from "../../delivery/application/events.ts";
import type { World } from "../../kernel/world.ts";
import type { Planned } from "../apply/plan.ts";
import { ownerships } from "../ownership/state.ts";
import type { ApplyGitCommit } from "./commands.ts";
import { actorOf, type GitSource } from "./state.ts";

const removalsMax = 5;

/** Empty: it may be applied. */
export function findGateReasons(
  world: World,
  { id, row }: GitSource,
  { descends, base }: typeof ApplyGitCommit.Type,
  { plan, events }: Planned,
): readonly string[] {
  const objects = plan.changes.filter(({ action }) => action === "remove");
  // An application counts as its services, so that emptying a blueprint is a mass removal too.
  const removals =
    objects.filter(({ kind }) => kind !== "application").length +
    events.filter(({ type }) => type === ServiceRemovalOrdered.type).length;
  const owned = world.countBy(ownerships, "owner", actorOf(id, row.spec).name);
  const { pruneMax } = row.spec;
  const reasons = [
    !descends && `the history was rewound or rewritten: it does not descend from the applied commit ${base?.slice(0, 12)}`,
    removals > (pruneMax ?? removalsMax) &&
      `it removes ${removals} ${removals === 1 ? "object" : "objects"}, and the limit is ${pruneMax ?? removalsMax}`,
    pruneMax === undefined && 2 * objects.length > owned && `it removes ${objects.length} of the source's ${owned} objects`,
    row.isRestored && removals > 0 && "it is the first to remove anything after a restore",
    // What `aether apply` would ask a person, such as a consent to wipe disks. Removals are counted above, and a commit may replace a release.
    ...[...plan.warnings, ...(plan.rollouts ?? [])].filter((warning) => !/^this (?:removes|rolls back)\b/.test(warning)),
  ];
  return [...new Set(reasons.filter((reason) => reason !== false))];
}
