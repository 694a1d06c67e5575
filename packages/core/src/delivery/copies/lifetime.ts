/**
 * Gives a preview its lifetime, and renews it (docs/internals/delivery.md).
 *
 * Invariant: every volume of an application with a lifetime was made under that lifetime. So the consent to delete them was given before
 * they had any data, and no flag can put a lifetime on production.
 */
import { reject, type DecideContext, type Rejection } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { sees } from "../../kernel/tenancy.ts";
import type { World } from "../../kernel/world.ts";
import { applicationOwner, ownerOfVolume } from "../../storage/consent/volume.ts";
import { volumes, writerOf, type Volume } from "../../storage/volume/state.ts";
import { shortNameOf } from "../../workloads/names/names.ts";
import { inTenant, secretPathsOf } from "../../workloads/spec/secrets.ts";
import { isReader, isStandalone } from "../../workloads/spec/storage.ts";
import type { DeployApplication } from "../application/commands.ts";
import { services } from "../application/state.ts";
import { nameOfVolume } from "../../workloads/names/resolve.ts";
import { ServiceLifetimeSet, type Lifetime } from "./events.ts";
import type { Copy } from "./parts.ts";
import type { CopyPlan } from "./shapes.ts";
import { lifetimeOf } from "./state.ts";

type Deploy = typeof DeployApplication.Type;

interface PlannedLifetime {
  readonly answer: Pick<CopyPlan, "lifetime">;
  readonly warnings: readonly string[];
  readonly events: readonly DomainEvent[];
}

export const checkEveryMs = 3_600_000;

/** `ids`: all services of the application, with those that the deployment adds. */
export function planLifetime(
  world: World,
  context: DecideContext,
  command: Deploy,
  wanted: Copy,
  ids: readonly string[],
): PlannedLifetime | Rejection {
  const { id: application, isPreview, lifetimeMs } = command;
  const present = findLifetime(world, application);
  if (typeof lifetimeMs === "number" && !isPreview)
    return reject("invalid", `${application} is no preview, so it cannot have a lifetime`, "add a --name that no stage has");
  const spanMs = lifetimeMs === undefined && isPreview ? present?.spanMs : lifetimeMs;
  if (typeof spanMs !== "number") {
    const marked = ids.filter((id) => world.get(services, id)?.row.lifetime !== undefined);
    const isUnasked = present !== undefined && lifetimeMs === undefined;
    return {
      answer: {},
      warnings: isUnasked ? [`${application} is not deployed as a preview, so it no longer expires`] : [],
      events: marked.map((id) => ServiceLifetimeSet.of(id, { lifetime: null })),
    };
  }

  const refusal =
    (present === undefined ? olderDataRefusal(world, context, application) : null) ?? adoptionRefusal(world, wanted);
  if (refusal !== null) return refusal;
  const lifetime = withNextCheck({ application, spanMs, until: context.at + spanMs }, context.at);
  const ownVolumes = wanted.parts.flatMap(({ name, spec }) =>
    spec.template.volumes
      .filter((entry) => !isReader(entry) && entry.volume === undefined)
      .map((entry) => (entry.ofApplication === undefined ? `${name}/${entry.name}` : entry.name)),
  );
  const formerVolumes = present === undefined ? [] : listKeptVolumeNames(world, application);
  const deleted = [...new Set([...ownVolumes, ...formerVolumes])];
  return {
    answer: { lifetime: { spanMs, until: lifetime.until, volumes: deleted, secrets: listOwnSecrets(wanted) } },
    warnings: [],
    events: ids.map((id) => ServiceLifetimeSet.of(id, { lifetime })),
  };
}

/** Undefined unless every service has it: one that a restore has brought back may hold older data. */
export function findLifetime(world: World, application: string): Lifetime | undefined {
  const all = world.by(services, "application", application).map(({ row }) => lifetimeOf(row));
  return all.includes(undefined) ? undefined : all[0];
}

export const withNextCheck = (lifetime: Omit<Lifetime, "dueAt">, now: number): Lifetime => ({
  ...lifetime,
  dueAt: Math.min(lifetime.until, now + checkEveryMs),
});

/** The full paths of the secrets that it names, and that have its name as one part of their path. */
export function listOwnSecrets({ name, parts }: Copy): readonly string[] {
  const paths = parts.flatMap(({ spec }) =>
    secretPathsOf(spec.template, null).flatMap((path) => (path.split("/").includes(name) ? inTenant(path, spec.tenant) : [])),
  );
  return [...new Set(paths)].toSorted();
}

/** As SERVICE/VOLUME, or by the name of an application's volume. The end of a lifetime also deletes those that have left the blueprint. */
const listKeptVolumeNames = (world: World, application: string): readonly string[] =>
  listOwnVolumes(world, application)
    .filter(({ row }) => row.wanted === "kept")
    .map((volume) => {
      const { id, row } = volume;
      return row.shortName ?? `${row.keptAs ?? shortNameOf(world, writerOf(volume))}/${id.slice(id.lastIndexOf(".") + 1)}`;
    });

/** It reads every volume, because no index knows owners. Only previews ask. Standalone volumes are never a preview's. */
export const listOwnVolumes = (world: World, application: string): readonly Volume[] =>
  [...world.all(volumes)].filter(
    (volume) => !isStandalone(volume.id) && ownerOfVolume(world, volume) === applicationOwner(application),
  );

function olderDataRefusal(world: World, { actor }: DecideContext, application: string): Rejection | null {
  if (world.countBy(services, "application", application) > 0)
    return reject(
      "conflict",
      `${application} runs without a lifetime, and only a preview's first deployment can give one`,
      `leave --lifetime out, or choose another --name; to remove it: aether app remove ${application}`,
    );
  const kept = listOwnVolumes(world, application).find(({ row }) => row.wanted === "kept");
  if (kept === undefined) return null;
  if (!sees(actor, kept.row.tenant)) return reject("conflict", `the name ${application} is taken`, "choose another --name");
  return reject(
    "conflict",
    `volume ${nameOfVolume(world, kept.id)} is kept from an earlier ${application}, and the end of the lifetime would delete it`,
    `choose another --name; or, to delete it now: aether volume remove ${nameOfVolume(world, kept.id)}`,
  );
}

/** A service takes volumes over with `from`, or by having the id that they are named after. */
function adoptionRefusal(world: World, { name: application, parts }: Copy): Rejection | null {
  const isForeign = (stem: string): boolean => {
    const named = world.by(volumes, "name", stem).filter(({ id }) => !isStandalone(id));
    if (named.length === 0) return parts.every(({ id }) => id !== stem);
    return named.some((volume) => ownerOfVolume(world, volume) !== applicationOwner(application));
  };
  for (const { id, name, spec } of parts) {
    const written = spec.template.volumes.filter((entry) => !isReader(entry) && entry.volume === undefined);
    const foreign = written.flatMap(({ from = id }) => from.split(".", 1)).find(isForeign);
    if (foreign === undefined) continue;
    const message = `${name} would take over a volume of ${foreign}, and the end of the lifetime would delete it`;
    return reject("conflict", message, "take from out of the volume, or add --lifetime none");
  }
  return null;
}
