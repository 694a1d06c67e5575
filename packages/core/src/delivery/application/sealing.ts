/**
 * Seals the values that earlier releases have stored in clear (docs/internals/workloads.md).
 *
 * One entry takes one wording of one service or job: it sets a new secret, and rewords the places that have this wording. The rows alone
 * say what is left, so a new leader goes on, and what a restore brings is sealed too. The leader's daemon encrypts, since rules have no keys.
 */
import { hash } from "node:crypto";
import { supports } from "../../cluster/cluster/state.ts";
import { nothing } from "../../kernel/command.ts";
import type { Condition, Finding } from "../../kernel/condition.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { mayHoldClearValues, nameSealedSecret, sealTemplate } from "../../workloads/spec/sealed-values.ts";
import { fullNameOf } from "../../workloads/names/names.ts";
import { decideSetSecret, secretRoomRefusal } from "../../workloads/secret/decide.ts";
import { SecretAdopted, SecretAnnounced } from "../../workloads/secret/events.ts";
import { purposeOf, secretBytesMax } from "../../workloads/secret/names.ts";
import { secrets } from "../../workloads/secret/state.ts";
import { jsonBytes, specFaults } from "../../workloads/spec/rules.ts";
import { inTenant } from "../../workloads/spec/secrets.ts";
import { findOlderNode, rewordPlaces } from "../../workloads/workload/rewording.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { deployments } from "../deployment/state.ts";
import { serviceOf } from "../release/release.ts";
import { SealValues } from "./commands.ts";
import { listOwnedWorkloads, listSpecPlaces, type OwnedPlace } from "./spec-places.ts";
import { services } from "./state.ts";

export type Sealing =
  | { readonly kind: "done" }
  | { readonly kind: "blocked"; readonly cause: string; readonly next: Finding["next"] }
  | { readonly kind: "ready"; readonly path: string; readonly values: string; readonly events: readonly DomainEvent[] };

/** Leaves an entry room for the secret. Past releases that do not fit get a secret of their own in the next entry. */
const rewordedBytesMax = 800 * 1024;
/** For what belongs to no application any more. No application can have this name, so no scope reads it. */
const nobodysFolder = "no.application";

/** The ids of the services and jobs that have something to seal. */
export function listUnsealed(world: World): readonly string[] {
  if (!supports(world, "rewording")) return [];
  const owners = [
    ...world.by(services, "unsealed", "").map(({ id }) => id),
    ...world.by(deployments, "unsealed", "").map(({ id }) => serviceOf(id)),
    ...world.by(workloads, "has", "unsealed").map(({ id, row }) => row.spec.service ?? id),
  ];
  return [...new Set(owners)];
}

/** The owner's next step. `suffix` ends the name of the new secret. */
export function planSealing(world: World, owner: string, suffix: string): Sealing {
  const places = listSpecPlaces(world, owner).toSorted((a, b) => Number(a.isPast) - Number(b.isPast));
  const unsealed = supports(world, "rewording") ? places.filter(({ spec }) => mayHoldClearValues(spec)) : [];
  const node = unsealed.length === 0 ? undefined : findOlderNode(world, listOwnedWorkloads(world, owner));
  if (node !== undefined) {
    const next = { when: "to bring its agent to this release", command: "aether cluster upgrade" };
    return { kind: "blocked", cause: `node ${node} runs an earlier release`, next };
  }
  // As a value of the project, the secret is removed once nothing needs it. A removed service has no application, so its id stands in.
  const application = places.find((place) => place.application !== undefined)?.application ?? owner;
  let blocked: Sealing | undefined;
  for (const place of unsealed) {
    const sealing = planWording(world, places, place, nameSealedSecret(folderOf(place), owner, suffix));
    if (sealing.kind === "ready")
      return { ...sealing, events: [SecretAdopted.of(sealing.path, { application }), ...sealing.events] };
    blocked ??= sealing;
  }
  return blocked ?? { kind: "done" };
}

/** In its application's folder, a secret is as open to a scope as the values were. Agents get nothing from the members' own folders. */
const folderOf = ({ application }: OwnedPlace): string =>
  application === undefined || purposeOf(`${application}/`) !== undefined ? nobodysFolder : application;

function planWording(world: World, places: readonly OwnedPlace[], { spec }: OwnedPlace, name: string): Sealing {
  const { template, values } = sealTemplate(spec.template, name);
  const full = secretRoomRefusal(world, spec.tenant, 1);
  if (full !== null)
    return { kind: "blocked", cause: full.message, next: { when: "to find some to remove", command: "aether secret list" } };
  if (Buffer.byteLength(values) > secretBytesMax || specFaults({ ...spec, template }).length > specFaults(spec).length) {
    const next = { when: "to store those of .env one by one", command: "aether deploy compose.yaml" };
    return { kind: "blocked", cause: "they are too many or too large for one secret", next };
  }
  let bytes = 0;
  const events: DomainEvent[] = [];
  for (const event of rewordPlaces(places, spec, template)) {
    bytes += jsonBytes(event);
    if (bytes > rewordedBytesMax) break;
    events.push(event);
  }
  return { kind: "ready", path: inTenant(name, spec.tenant), values, events };
}

export const digestOfValues = (path: string, values: string): string => hash("sha256", `${path}\n${values}`);

export const sealValuesRule = SealValues.decidedBy((world, { id, suffix, digest, sealed }) => {
  const sealing = planSealing(world, id, suffix);
  // The rows may have changed since the daemon read them. That change wakes it again.
  if (sealing.kind !== "ready" || digestOfValues(sealing.path, sealing.values) !== digest) return nothing;
  if (world.get(secrets, sealing.path) !== undefined) return nothing;
  const set = decideSetSecret(world, sealing.path, sealed);
  if ("rejected" in set) return set;
  // The instances run with these values already, so the new secret must not restart them.
  return { events: [...set.events, SecretAnnounced.of(sealing.path, { revision: 1 }), ...sealing.events] };
});

export const valuesUnsealed: Condition = {
  name: "values-unsealed",
  about: "values that an earlier release has stored in clear are not sealed yet",
  severity: "warning",
  forMs: 10_000,
  alsoOf: workloads.name,
  check(_row, id, world) {
    const service = world.get(workloads, id)?.row.spec.service;
    // The service speaks for its releases.
    if (service !== undefined && service !== id && world.get(services, service) !== undefined) return null;
    const sealing = planSealing(world, service ?? id, "0".repeat(8));
    if (sealing.kind === "done") return null;
    const summary = `${fullNameOf(world, id)} still has variables or commands in clear, also in new backups of the cluster`;
    if (sealing.kind === "blocked") return { summary: `${summary}: ${sealing.cause}`, next: sealing.next, needsPerson: true };
    return { summary, next: { when: "to check the leader, which seals them", command: "aether cluster status" } };
  },
};
