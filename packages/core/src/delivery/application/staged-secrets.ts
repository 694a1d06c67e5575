/**
 * A secret that a commit or a deployment changes together with the releases of all its users belongs to those releases
 * (docs/internals/sources.md). The stable releases are not restarted for it, and a rollback takes it back.
 */
import type { DomainEvent } from "../../kernel/event.ts";
import type { Stored, World } from "../../kernel/world.ts";
import { isActive } from "../../workloads/placement/state.ts";
import { planSecretChange } from "../../workloads/secret/restart-on-change.ts";
import { SecretOffered, SecretReleased, SecretReverted, SecretStaged, type Sealed } from "../../workloads/secret/events.ts";
import { repositoryPasswordRefusal } from "../../workloads/secret/repository-password.ts";
import { fingerprintOf, followsOffers, secrets, type SecretRow } from "../../workloads/secret/state.ts";
import { tpmKeyRefusal } from "../../workloads/secret/tpm-key.ts";
import { workloads, type WorkloadRow } from "../../workloads/workload/state.ts";
import { isRemoved } from "../../workloads/workload/transitions.ts";
import { DeploymentRequested } from "../deployment/events.ts";
import { deploymentsOf } from "../deployment/state.ts";
import { serviceOf } from "../release/release.ts";
import { isTakenBack } from "./jobs.ts";
import { computeSides } from "./sides.ts";
import { services } from "./state.ts";

/** What goes before the `SecretSet` of this path in an entry with these other events. `world` is the one before that entry. */
export function stageSecret(world: World, path: string, events: readonly DomainEvent[]): readonly DomainEvent[] {
  const row = world.get(secrets, path)?.row;
  // An earlier change that has not reached every user yet must still be announced.
  if (row?.sealed == null || row.untoldAfter !== null) return [];
  const released = new Set(events.flatMap(({ type, id }) => (type === DeploymentRequested.type ? serviceOf(id) : [])));
  const users = world.by(workloads, "secret", path).filter((user) => !isRemoved(user.row.wanted));
  const ids = new Set<string>();
  const applications = new Set<string | undefined>();
  for (const { spec } of users.map((user) => user.row)) {
    // A job of an application reads the secret at each run, so it has no old value to keep.
    if (spec.application !== undefined) applications.add(spec.application);
    // A user that is not released, such as the database whose password this is, changes over at once. Its clients must follow it.
    else if (spec.service === undefined || !released.has(spec.service)) return [];
    else ids.add(spec.service);
  }
  for (const id of ids) applications.add(world.get(services, id)?.row.application);
  // Only the releases of one application are rolled back together.
  return ids.size > 0 && applications.size === 1 ? [SecretStaged.of(path, { services: [...ids] })] : [];
}

/** Keeps or takes back the secrets that are staged for this service, once the deployments have decided it. */
export function settleSecrets(world: World, service: string, now: number): readonly DomainEvent[] {
  const events = world.by(secrets, "staged", service).flatMap((secret) => settleSecret(world, secret, now));
  // One restart brings back all of a workload's secrets.
  return [...new Map(events.map((event) => [`${event.type} ${event.id}`, event])).values()];
}

function settleSecret(world: World, { id, row }: Stored<SecretRow>, now: number): readonly DomainEvent[] {
  const { staged, sealed, changes } = row;
  if (staged === undefined) return [];
  // The newest deployment counts, so one that replaces the commit's own takes the secret over.
  const newest = staged.services.flatMap((service) => deploymentsOf(world, service)[0]?.row ?? []);
  if (!newest.some(({ state }) => isTakenBack(state))) {
    const isStable = newest.every(({ state }) => state === "draining" || state === "completed");
    return isStable ? [SecretReleased.of(id, {})] : [];
  }
  // After a rotation of the cluster secret the members may be unable to open the earlier value.
  const isReadable = staged.previous.keyId === sealed?.keyId;
  const locksData = (tpmKeyRefusal(world, id) ?? repositoryPasswordRefusal(world, id, staged.previous)) !== null;
  if (!isReadable || locksData) return [SecretReleased.of(id, {})];
  const strays = staged.services.flatMap((service) => findStableStartedSince(world, service, changes[0].at) ?? []);
  return [
    SecretReverted.of(id, {}),
    ...keepFollowingOffers(id, row, staged.previous),
    ...strays.flatMap((workload) => planSecretChange(world, workload, id, now)),
  ];
}

/** For a value that goes back. Without this it would count as set by hand, and no later deployment would replace it. */
export function keepFollowingOffers(path: string, row: SecretRow, value: Sealed): readonly DomainEvent[] {
  return followsOffers(row) ? [SecretOffered.of(path, { fingerprint: fingerprintOf(value) })] : [];
}

/** The stable release's workload, if one of its instances may have started since then. That one has fetched the value that is taken back. */
function findStableStartedSince(world: World, id: string, at: number): Stored<WorkloadRow> | undefined {
  const service = world.get(services, id);
  const stable = service && computeSides(world, service).stable;
  const hasStarted = stable?.placements.some(({ row }) => isActive(row) && row.since > at) === true;
  return hasStarted ? world.get(workloads, stable.workload) : undefined;
}
