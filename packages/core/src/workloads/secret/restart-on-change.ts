/** What a changed secret does to the workloads that name it. */
import { supports } from "../../cluster/cluster/state.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { Stored, World } from "../../kernel/world.ts";
import { PlacementSecretsChanged } from "../placement/events.ts";
import { isActive, placements } from "../placement/state.ts";
import { newestPathsIn, newestPathsOf, referencesIn, startTextsOf } from "../spec/secrets.ts";
import type { WorkloadSpec } from "../spec/spec.ts";
import { WorkloadRestarted } from "../workload/events.ts";
import { templateAt, workloads, type WorkloadRow } from "../workload/state.ts";

export type Reaction = NonNullable<WorkloadSpec["onSecretChange"]>;

const eventsMax = 1_000;

/** A variable cannot change in a running program, so a secret in one restarts it. A job is never run again for a secret. */
export function chooseReaction(world: World, { id, row: workload }: Stored<WorkloadRow>, path: string): Reaction {
  const { template, tenant, type, onSecretChange = "restart" } = workload.spec;
  const active = world.by(placements, "workload", id).filter(({ row }) => isActive(row));
  if (workload.wanted !== "running" || active.length === 0 || onSecretChange === "none") return "none";
  // An instance that runs on while an update waits may have a secret that the update no longer names.
  const running = workload.earlier.filter(({ revision }) => active.some(({ row }) => row.revision === revision));
  const templates = [template, ...running.map((each) => each.template)];
  if (!templates.some((each) => newestPathsOf(each, tenant).includes(path))) return "none";
  const isFixed = newestPathsIn(referencesIn(templates.flatMap(startTextsOf), tenant)).includes(path);
  if (onSecretChange !== "restart" && !isFixed) return onSecretChange;
  return type === "job" ? "none" : "restart";
}

/**
 * As many restarts and signals as fit into one entry. The secret stays due until its last workload has been told; `told` makes the event
 * that records the progress.
 */
export function announce(
  world: World,
  path: string,
  { at, untoldAfter }: { readonly at: number; readonly untoldAfter: string | null },
  told: (progress: { readonly upTo?: string }) => DomainEvent,
): readonly DomainEvent[] {
  const events: DomainEvent[] = [];
  let upTo: string | undefined;
  for (const workload of world.by(workloads, "secret", path)) {
    if (workload.id <= (untoldAfter ?? "")) continue;
    events.push(...planSecretChange(world, workload, path, at));
    if (events.length > eventsMax) return [...events.slice(0, eventsMax), ...(upTo === undefined ? [] : [told({ upTo })])];
    upTo = workload.id;
  }
  return [...events, told({})];
}

/** An instance that was placed after the change has fetched the new value. */
export function planSecretChange(world: World, workload: Stored<WorkloadRow>, path: string, at: number): readonly DomainEvent[] {
  const signal = chooseReaction(world, workload, path);
  if (signal === "none") return [];
  // An instance that runs on while an update waits may not have the secret at all.
  const namesSecret = (revision: number): boolean => {
    const template = templateAt(workload.row, revision);
    return template !== undefined && newestPathsOf(template, workload.row.spec.tenant).includes(path);
  };
  const behind = world
    .by(placements, "workload", workload.id)
    .filter(({ row }) => isActive(row) && row.placed.at < at && namesSecret(row.revision));
  if (signal === "restart") {
    const cause = supports(world, "keptRootDisks") ? ({ forSecret: true } as const) : {};
    return behind.length === 0 ? [] : [WorkloadRestarted.of(workload.id, cause)];
  }
  return behind.flatMap(({ id, row }) =>
    (row.secretsChanged?.at ?? 0) < at ? PlacementSecretsChanged.of(id, { at, signal }) : [],
  );
}
