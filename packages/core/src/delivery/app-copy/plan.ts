/** Pairs the volumes of a copy with the original's, and says what the copy is and needs. */
import { isNetworkEnforced } from "../../cluster/cluster/port-policy.ts";
import type { World } from "../../kernel/world.ts";
import { volumes } from "../../storage/volume/state.ts";
import { usedBytesOf } from "../../storage/volume/usage.ts";
import { inTenant } from "../../workloads/spec/secrets.ts";
import type { Template } from "../../workloads/spec/spec.ts";
import { isReader, slotOf, volumeIdOf } from "../../workloads/spec/storage.ts";
import { nameOfVolume } from "../../workloads/names/resolve.ts";
import type { CopyBlueprint, Original } from "./blueprint.ts";
import type { CopyRequest } from "./commands.ts";
import type { Filling } from "./events.ts";
import { findValueOfData } from "./secrets.ts";
import type { AppCopyPlan } from "./shapes.ts";
import type { SourceData } from "./source.ts";

/** A service of the copy, as its deployment has bound it. */
export interface CopiedService {
  readonly original: Original;
  readonly id: string;
  readonly template: Template;
  readonly instances: number;
}

export interface CopiedVolume {
  readonly shown: AppCopyPlan["volumes"][number];
  /** Undefined if the source has no data for it. */
  readonly filling: Filling | undefined;
}

export function pairVolumes(
  world: World,
  copied: readonly CopiedService[],
  { parts, details }: SourceData,
): readonly CopiedVolume[] {
  const byId = new Map<string, CopiedVolume>();
  for (const { original, id, template, instances } of copied) {
    const { type, template: originalTemplate } = original.release.spec;
    for (const entry of template.volumes.filter((each) => !isReader(each))) {
      const originalEntry = originalTemplate.volumes.find(({ name }) => name === entry.name) ?? entry;
      const originalIdOf = (slot: string): string => volumeIdOf(original.id, slot, originalEntry);
      const isOfNode = type === "daemon" && entry.ofApplication === undefined;
      const nodes = [...parts.keys()].map(slotOf).filter((slot) => parts.has(originalIdOf(slot)));
      const slots = isOfNode ? nodes : Array.from({ length: instances }, (_, slot) => String(slot));
      for (const slot of slots) {
        const from = originalIdOf(slot);
        const into = volumeIdOf(id, slot, entry);
        // What the original only reads is another's data.
        const backup = isReader(originalEntry) ? undefined : parts.get(from);
        const filling = {
          from,
          into,
          ...(backup && { backup: backup.id }),
          ...details?.get(from),
          ...(isOfNode && { node: slot }),
        };
        const name = entry.ofApplication === undefined ? `${original.name}.${slot}.${entry.name}` : entry.name;
        const usedBytes = backup === undefined ? 0 : (backup?.bytes ?? measure(world, from));
        const fromName = backup === undefined ? {} : { fromName: nameOfVolume(world, from) };
        const shown = { name, from: backup === undefined ? null : from, ...fromName, sizeBytes: entry.sizeBytes, usedBytes };
        byId.set(into, { shown, filling: backup === undefined ? undefined : filling });
      }
    }
  }
  return [...byId.values()];
}

function measure(world: World, id: string): number | null {
  const volume = world.get(volumes, id);
  return volume === undefined ? null : usedBytesOf(world, volume);
}

export function sumRoom(copied: readonly CopiedService[], paired: readonly CopiedVolume[]): AppCopyPlan["room"] {
  const sum = (field: keyof Template["resources"]): number =>
    copied.reduce((total, { template, instances }) => total + instances * template.resources[field], 0);
  const volumeBytes = paired.reduce((total, { shown }) => total + Math.max(shown.sizeBytes, shown.usedBytes ?? 0), 0);
  return { cpuMillis: sum("cpuMillis"), memoryBytes: sum("memoryBytes"), diskBytes: sum("diskBytes") + volumeBytes };
}

export function findClosure(world: World, { internet }: CopyRequest): AppCopyPlan["closedTo"] {
  if (!isNetworkEnforced(world)) return "nothing";
  return internet === true ? "applications" : "everything";
}

export function listWarnings(
  world: World,
  { originals, secrets }: CopyBlueprint,
  { source, warnings = [] }: SourceData,
): readonly string[] {
  const tenant = originals[0]?.row.tenant;
  // A backup has the values of its own time.
  const asked = source.kind === "snapshot" ? secrets.copied : [];
  const lost = asked.filter((path) => findValueOfData(world, inTenant(path, tenant), source.at) === undefined);
  const named = originals.filter(({ release: { spec } }) => spec.template.kind === "process" && spec.template.user !== undefined);
  return [
    ...warnings,
    ...lost.map((path) => `the value that the secret ${path} had then is not known, so the copy gets the present one`),
    ...named.map(({ name }) => `${name} is a process with the original's user, so it can change that user's files on its node`),
  ];
}
