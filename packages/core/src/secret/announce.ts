/** What a changed secret does to the workloads that name it. */
import { agents } from "../agent/state.ts";
import { theCluster } from "../cluster/state.ts";
import { reject, type Rejection } from "../kernel/command.ts";
import type { DomainEvent } from "../kernel/event.ts";
import type { Stored, World } from "../kernel/world.ts";
import { PlacementSecretsChanged } from "../placement/events.ts";
import { isActive, placements } from "../placement/state.ts";
import { referencesIn, secretPathsOf, startTextsOf } from "../workload-spec/secrets.ts";
import type { WorkloadSpec } from "../workload-spec/spec.ts";
import { WorkloadRestarted } from "../workload/events.ts";
import { workloads, type WorkloadRow } from "../workload/state.ts";
import { SecretAnnounced } from "./events.ts";
import type { SecretRow } from "./state.ts";

export type Reaction = NonNullable<WorkloadSpec["onSecretChange"]>;

const eventsMax = 1_000;

/** A member of 0.3.0 must never meet the field. */
export function reactionRefusal(world: World, { onSecretChange }: WorkloadSpec): Rejection | null {
  const level = theCluster(world)?.row.featureLevel ?? 1;
  if (onSecretChange === undefined || level >= SecretAnnounced.level) return null;
  const hint = "once every member runs the new version: aether cluster upgrade --finalize";
  return reject(
    "feature_level",
    `on_secret_change needs feature level ${SecretAnnounced.level}, the cluster is at ${level}`,
    hint,
  );
}

/** A variable cannot change in a running program, so a secret in one restarts it. A job is never run again for a secret. */
export function reactionOf(world: World, { id, row: { spec, wanted } }: Stored<WorkloadRow>, path: string): Reaction {
  const { template, tenant, type, onSecretChange = "restart" } = spec;
  const runs = wanted === "running" && world.by(placements, "workload", id).some(({ row }) => isActive(row));
  if (!runs || onSecretChange === "none" || !secretPathsOf(template, tenant).includes(path)) return "none";
  const isFixed = referencesIn(startTextsOf(template), tenant).some((reference) => reference.path === path);
  if (onSecretChange !== "restart" && !isFixed) return onSecretChange;
  return type === "job" ? "none" : "restart";
}

/** One entry's worth. The secret stays due until its last workload has been told. */
export function announce(world: World, { id: path, row: { changes, untoldAfter } }: Stored<SecretRow>): readonly DomainEvent[] {
  const [{ revision, at }] = changes;
  const events: DomainEvent[] = [];
  let upTo: string | undefined;
  for (const workload of world.by(workloads, "secret", path)) {
    if (workload.id <= (untoldAfter ?? "")) continue;
    events.push(...orders(world, workload, path, at));
    if (events.length > eventsMax)
      return [...events.slice(0, eventsMax), ...(upTo === undefined ? [] : [SecretAnnounced.of(path, { revision, upTo })])];
    upTo = workload.id;
  }
  return [...events, SecretAnnounced.of(path, { revision })];
}

/** An instance that was placed after the change has fetched the new value. An older agent fetches none. */
function orders(world: World, workload: Stored<WorkloadRow>, path: string, at: number): readonly DomainEvent[] {
  const signal = reactionOf(world, workload, path);
  if (signal === "none") return [];
  const behind = world.by(placements, "workload", workload.id).filter(({ row }) => isActive(row) && row.placed.at < at);
  if (signal === "restart") return behind.length === 0 ? [] : [WorkloadRestarted.of(workload.id, {})];
  return behind.flatMap(({ id, row }) => {
    const canFetch = (world.get(agents, row.node)?.row.report?.state.level ?? 0) >= PlacementSecretsChanged.level;
    return canFetch && (row.secretsChanged?.at ?? 0) < at ? PlacementSecretsChanged.of(id, { at, signal }) : [];
  });
}
