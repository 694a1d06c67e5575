/** What applying the objects of fleet files would change. The route that plans and the command that applies both ask here. */
import { hash } from "node:crypto";
import type { Profile } from "../../kernel/labels.ts";
import { versionsOf } from "../../bundles/catalogue/state.ts";
import { roleLabel } from "../role/names.ts";
import { agents } from "../../cluster/agent/state.ts";
import { tagText } from "../../workloads/artifact/names.ts";
import { artifacts } from "../../workloads/artifact/state.ts";
import type { DeployedSystem } from "../objects/host-deployment.ts";
import { faultIf, fileKeyOf, type Fault } from "../objects/keys.ts";
import { unpinned, type System } from "../objects/objects.ts";
import { canonicalJson, isSameJson } from "../../kernel/canonical-json.ts";
import type { World } from "../../kernel/world.ts";
import { poolAmong } from "../../workloads/pool/state.ts";
import { consentText, newConsents, type Consent } from "./consent.ts";
import {
  allKinds,
  buildFleetSpec,
  readFleetSpec,
  kinds,
  objectText,
  specIn,
  specsIn,
  type FleetSpec,
  type Kind,
} from "./kinds.ts";
import { inUseFault, newFaults, takenAddresses } from "./references.ts";
import { rolloutWarnings } from "./rollouts.ts";
import type { Change } from "./change.ts";
import { someOf } from "../../kernel/text/some-of.ts";

export interface FleetPlan {
  /**
   * A digest of the declared objects' versions, the changes and the warnings. Applying names it, so that only the plan that a person saw is
   * applied.
   */
  readonly revision: string;
  readonly changes: readonly Change[];
  /** With any, nothing can be applied. */
  readonly faults: readonly Fault[];
  /** What a person should agree to first. */
  readonly warnings: readonly string[];
  /** The part of `warnings` that only names what is removed. A git source has its own rule for that. The API leaves it out. */
  readonly removalWarnings: readonly string[];
  /**
   * The warnings for applying with `rollOut`. Absent if that would start nothing, and empty if it would reach no node yet.
   */
  readonly rollouts?: readonly string[];
  /** How many declared objects the files do not have. */
  readonly unlisted: number;
}

/**
 * The limit for all objects together as JSON, counting `eventBytes` for each one's event. So they always fit into one request and one
 * entry.
 */
const fleetBytesMax = 900_000;
const eventBytes = 128;
/** Each condition is tested on every disk or NIC of a machine, so their number bounds the time of a match. */
const deviceConditionsMax = 1_000;

/** With `prune`, the declared objects that `given` lacks are removed. Without it they stay. */
export function planFleet(world: World, given: FleetSpec, prune: boolean): FleetPlan {
  const before = readFleetSpec(world);
  const { wanted, unknownArtifacts } = pinImages(world, before, given);
  const unlisted = (kind: Kind) => specsIn(before, kind).filter(([name]) => specIn(wanted, kind, name) === undefined);
  const after = buildFleetSpec((kind) => [...specsIn(wanted, kind), ...(prune ? [] : unlisted(kind))]);
  // Whoever applies a rule with automatic approval consents to its wipes. A rule that needs consent again is a change, even if it is the
  // same.
  const consents = newConsents(world, before, after);
  const consenting = new Set(consents.map(consentText));
  const changes = allKinds.flatMap((kind) =>
    Object.keys({ ...before[kind], ...after[kind] })
      .toSorted()
      .map((name): Change => ({
        kind,
        name,
        before: specIn(before, kind, name) ?? null,
        after: specIn(after, kind, name) ?? null,
      }))
      .filter((change) => !isSameJson(change.before, change.after) || consenting.has(objectText(kind, change.name))),
  );
  const removed = changes.filter((change) => change.after === null);
  const versions = allKinds.map((kind) =>
    specsIn(before, kind).map(([name]) => [name, world.get(kinds[kind].table, name)?.index]),
  );
  const removalWarnings = listWarning(
    removed.map(({ kind, name }) => objectText(kind, name)),
    "this removes",
  );
  const warnings = [
    ...removalWarnings,
    ...consentWarnings(consents),
    ...(changes.some(({ kind }) => kind === "pools" || kind === "classes") ? nodeWarnings(world, before, after) : []),
  ];
  const rollouts = rolloutWarnings(world, changes, after);
  return {
    revision: hash("sha256", canonicalJson([versions, changes, warnings])).slice(0, 16),
    changes,
    faults: [
      ...unknownArtifacts,
      ...newFaults(before, after),
      ...takenAddresses(world, before, after),
      ...removed.flatMap(({ kind, name }) => inUseFault(world, after, kind, name)),
      ...limitFaults(after),
    ],
    warnings,
    removalWarnings,
    ...(rollouts && { rollouts }),
    unlisted: allKinds.flatMap(unlisted).length,
  };
}

/**
 * The given objects, with each image and role bundle pinned to its digest. One that is declared just so already is not looked up
 * again.
 */
function pinImages(
  world: World,
  before: FleetSpec,
  given: FleetSpec,
): { readonly wanted: FleetSpec; readonly unknownArtifacts: readonly Fault[] } {
  const unknownArtifacts: Fault[] = [];
  const wanted = buildFleetSpec((kind) => {
    if (kind !== "profiles" && kind !== "hostDeployments") return specsIn(given, kind);
    return specsIn(given, kind).map(([name, spec]) => {
      const { system } = spec;
      if (!("digest" in system) || isSameJson(system, specIn(before, kind, name)?.system)) return [name, spec];
      const digest = system.driver === "image" ? resolveDigest(world, system) : resolveBundle(world, system);
      if (digest !== undefined) return [name, { ...spec, system: { ...system, digest } }];
      const { key, what, hint } = system.driver === "image" ? describeMissingImage(system) : describeMissingBundle(system);
      const message = `there is no ${what}${system.digest === unpinned ? "" : " with this digest"}`;
      unknownArtifacts.push({ path: [fileKeyOf(kind), name, "system", key], message, hint });
      return [name, spec];
    });
  });
  return { wanted, unknownArtifacts };
}

const describeMissingImage = ({ artifact }: Extract<System, { driver: "image" }>) => ({
  key: "artifact",
  what: `artifact ${artifact}`,
  hint: "see: aether artifact list; to add one: aether artifact upload FILE",
});

const describeMissingBundle = ({ role, version }: Extract<DeployedSystem, { role: string }>) => ({
  key: "role",
  what: `role bundle ${[role, version ?? []].flat().join(":")}`,
  hint: "see: aether bundle list; to add one: aether bundle push FILE",
});

/** The digest of the image's artifact; that of its newest version, if no version is named. */
function resolveDigest(world: World, { artifact, digest }: Extract<System, { driver: "image" }>): string | undefined {
  const tagged = world
    .by(artifacts, artifact.includes(":") ? "tag" : "name", artifact)
    .filter(({ id }) => digest === unpinned || id === digest)
    .flatMap(({ id, row }) =>
      row.tags
        .filter((tag) => !tag.temporary && [tag.name, tagText(tag)].includes(artifact))
        .map(({ uploaded }) => ({ id, uploaded })),
    );
  return tagged.toSorted((a, b) => b.uploaded - a.uploaded)[0]?.id;
}

const resolveBundle = (
  world: World,
  { role, version, digest }: Extract<DeployedSystem, { driver: "bundle" }>,
): string | undefined =>
  versionsOf(world, role)
    .filter(({ row }) => version === undefined || row.version === version)
    .find(({ id }) => [unpinned, id].includes(digest))?.id;

function consentWarnings(consents: readonly Consent[]): readonly string[] {
  const covering = (data: boolean) => consents.filter(({ coversData }) => coversData === data).map(consentText);
  return [
    ...listWarning(
      covering(false),
      "you consent to the installation, without further approval, of machines with empty disks that match",
    ),
    ...listWarning(
      covering(true),
      "you consent to WIPING DISKS THAT HOLD DATA, without further approval, on machines that match",
    ),
  ];
}

function nodeWarnings(world: World, before: FleetSpec, after: FleetSpec): readonly string[] {
  const selecting = (fleet: FleetSpec) =>
    specsIn(fleet, "pools")
      .flatMap(([id, row]) => (Object.keys(row.selector).length > 0 ? [{ id, row }] : []))
      .toSorted((a, b) => (a.id < b.id ? -1 : 1));
  const nodes = world.by(agents, "standing", "active");
  const was = selecting(before);
  const will = selecting(after);
  const runs = (fleet: FleetSpec, name: string) => specIn(fleet, "classes", name)?.runsWorkloads !== false;
  const moved = nodes.filter(({ row }) => poolAmong(was, row.profile) !== poolAmong(will, row.profile));
  const idled = nodes.filter(({ row }) => runs(before, row.profile.class) && !runs(after, row.profile.class));
  const roleIn = (fleet: FleetSpec, name: string) => specIn(fleet, "classes", name)?.roleBundle;
  const recast = nodes.filter(({ row: { profile } }) => {
    const role = roleIn(after, profile.class);
    return role !== undefined && role !== roleIn(before, profile.class) && profile.labels[roleLabel] === undefined;
  });
  const removedIn = (fleet: FleetSpec, name: string) => specIn(fleet, "classes", name)?.removeRoleBundle;
  const removalOf = (fleet: FleetSpec, { class: name, labels }: Profile) =>
    removedIn(fleet, name) === (labels[roleLabel] ?? roleIn(fleet, name)) ? undefined : removedIn(fleet, name);
  const stripped = nodes.filter(
    ({ row }) => ![undefined, removalOf(before, row.profile)].includes(removalOf(after, row.profile)),
  );
  return [
    ...listWarning(
      stripped.map(({ id }) => id),
      "nodes stop the services of a role and remove its bundle now, all at once:",
    ),
    ...listWarning(
      recast.map(({ id }) => id),
      "nodes that get a role install its bundle now, all at once:",
    ),
    ...listWarning(
      moved.map(({ id }) => id),
      "workloads may have to leave nodes that change their pool:",
    ),
    ...listWarning(
      idled.map(({ id }) => id),
      "workloads must leave nodes whose class runs none:",
    ),
  ];
}

/** One warning that names the first five, or none if there are no names. */
export const listWarning = (names: readonly string[], lead: string): readonly string[] =>
  names.length === 0 ? [] : [`${lead} ${someOf(names)}`];

function limitFaults(after: FleetSpec): readonly Fault[] {
  const hint = "remove objects from the files, and apply them with --prune";
  const entries = specsIn(after, "rules").flatMap(([, { match }]) => [...(match.disks ?? []), ...(match.nics ?? [])]);
  const conditions = entries.flatMap((entry) => Object.keys(entry).filter((key) => key !== "count")).length;
  const bytes =
    new TextEncoder().encode(JSON.stringify(after)).length + eventBytes * allKinds.flatMap((kind) => specsIn(after, kind)).length;
  return [
    ...allKinds.flatMap((kind) =>
      faultIf(
        specsIn(after, kind).length > kinds[kind].max,
        [],
        `a cluster has at most ${kinds[kind].max} ${fileKeyOf(kind)}`,
        hint,
      ),
    ),
    ...faultIf(
      conditions > deviceConditionsMax,
      [],
      `the rules have ${conditions} conditions on disks and NICs; the most is ${deviceConditionsMax}`,
      hint,
    ),
    ...faultIf(bytes > fleetBytesMax, [], `the objects would take ${bytes} bytes, and a cluster holds ${fleetBytesMax}`, hint),
  ];
}
