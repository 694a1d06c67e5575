/**
 * The cores, memory and disk that the applications of a scope may ask for together. The count is of what their files ask for, and not of
 * what runs: scaling and the start of a stopped service then never meet the quota. Only growth is refused.
 */
import { listExpectedNodes } from "../../delivery/application/per-node.ts";
import { services } from "../../delivery/application/state.ts";
import { readCopy, type Part } from "../../delivery/copies/parts.ts";
import type { AccessScope, ResourceQuota } from "../../kernel/access-rights.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import { bytesText } from "../../kernel/text/bytes-text.ts";
import type { World } from "../../kernel/world.ts";
import { volumes } from "../../storage/volume/state.ts";
import { listApplications, ownsVolume } from "../../workloads/scope/ownership.ts";
import { isReader, volumeIdOf } from "../../workloads/spec/storage.ts";
import { roomBytesOf } from "../../storage/volume/usage.ts";

type Resources = Required<ResourceQuota>;

/** The log does not know how large the nodes are, so the default cannot be a share of the cluster. */
const defaultQuota: Resources = { cpuMillis: 8_000, memoryBytes: 16 * 2 ** 30, diskBytes: 200 * 2 ** 30 };

const dimensions = [
  { key: "cpuMillis", flag: "--cpu", format: (millis: number) => `${millis / 1_000} cores` },
  { key: "memoryBytes", flag: "--memory", format: (bytes: number) => `${bytesText(bytes)} of memory` },
  { key: "diskBytes", flag: "--disk", format: (bytes: number) => `${bytesText(bytes)} of disk` },
] as const;

export function resourceQuotaRefusal(before: World, after: World, scope: AccessScope): Rejection | null {
  const quota = { ...defaultQuota, ...scope.quota };
  const asked = sumResources(after, scope);
  const exceeded = dimensions.filter(({ key }) => asked[key] > quota[key]);
  if (exceeded.length === 0) return null;
  const held = sumResources(before, scope);
  const grown = exceeded.find(({ key }) => asked[key] > held[key]);
  if (grown === undefined) return null;
  const { key, flag, format } = grown;
  return reject(
    "forbidden",
    `your access allows ${format(quota[key])}, and your applications would reserve ${format(asked[key])}`,
    `an operator of the whole cluster can make this change, or give you access with a larger ${flag}`,
  );
}

function sumResources(world: World, scope: AccessScope): Resources {
  const parts = listApplications(world, scope).flatMap((name) => readCopy(world, name).parts);
  const sum = { cpuMillis: 0, memoryBytes: 0, diskBytes: sumVolumes(world, scope, parts) };
  // A service has two releases during a deployment, and ends with one of them.
  for (const releases of Map.groupBy(parts, ({ id }) => id).values())
    for (const { key } of dimensions)
      sum[key] += Math.max(...releases.map((part) => part.spec.template.resources[key] * listSlots(world, part).length));
  return sum;
}

/** The volumes of removed services count too, because their data stays. One without a size counts with what it holds. */
function sumVolumes(world: World, scope: AccessScope, parts: readonly Part[]): number {
  const existing = [...world.all(volumes)].filter(({ id }) => ownsVolume(world, scope, id));
  const bytesById = new Map(existing.map(({ id }) => [id, roomBytesOf(world, id)]));
  for (const part of parts)
    for (const entry of part.spec.template.volumes.filter((each) => !isReader(each)))
      for (const slot of listSlots(world, part)) {
        const id = volumeIdOf(part.id, slot, entry);
        bytesById.set(id, Math.max(entry.sizeBytes, bytesById.get(id) ?? 0));
      }
  return [...bytesById.values()].reduce((sum, bytes) => sum + bytes, 0);
}

/** Of the most instances that the service or job can have. */
function listSlots(world: World, { id, spec }: Part): readonly string[] {
  if (spec.type === "daemon") return listExpectedNodes(world, id, spec);
  const service = world.get(services, id)?.row;
  const length = service === undefined ? spec.replicas : Math.max(service.total, service.settings.scaling?.max ?? 0);
  return Array.from({ length }, (_, slot) => String(slot));
}
