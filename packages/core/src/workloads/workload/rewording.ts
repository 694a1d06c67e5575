/**
 * Decides whether a file only words a running template differently, and changes a wording in place
 * (docs/internals/workloads.md). The revision stays, and so do the instances.
 */
import { agents, isKnownToLack } from "../../cluster/agent/state.ts";
import { parseSecretReference } from "../../config/references.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import type { DecideContext } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { mayHoldClearValues, namesSealedSecret } from "../spec/sealed-values.ts";
import type { Workload } from "../placement/instances.ts";
import { placements } from "../placement/state.ts";
import { volumesOfWorkload } from "../placement/volume-users.ts";
import type { NewSecret } from "../secret/commands.ts";
import { SecretAnnounced } from "../secret/events.ts";
import { secrets } from "../secret/state.ts";
import { specFaults } from "../spec/rules.ts";
import { inTenant, secretPathsOf } from "../spec/secrets.ts";
import type { Template, WorkloadSpec } from "../spec/spec.ts";
import {
  hasSameTextPlaces,
  hasSameWording,
  joinLiterals,
  listTexts,
  splitText,
  withWording,
  type Piece,
} from "../spec/wording.ts";
import { WorkloadReworded } from "./events.ts";
import { listStoredSpecs, workloads } from "./state.ts";

/** One place at which a row holds a spec. */
export interface SpecPlace {
  readonly spec: WorkloadSpec;
  readonly reword: (template: Template) => DomainEvent;
}

export interface Comparer extends Pick<DecideContext, "unseal"> {
  readonly world: World;
  readonly newSecrets?: readonly NewSecret[] | undefined;
}

export const listPlacesOfWorkload = ({ id, row }: Workload): readonly SpecPlace[] =>
  listStoredSpecs(row).map(({ place, spec }) => ({ spec, reword: (template) => WorkloadReworded.of(id, { place, template }) }));

/** `wanted` in the wording of `stored`. Undefined if they have the same wording, or if it is not known that both give the same texts. */
export function inStoredWording(comparer: Comparer, wanted: WorkloadSpec, stored: WorkloadSpec): WorkloadSpec | undefined {
  const { template } = wanted;
  // A machine's snapshots hold its template too.
  if (template.kind === "vm" || wanted.tenant !== stored.tenant) return undefined;
  if (!hasSameTextPlaces(template, stored.template) || hasSameWording(template, stored.template)) return undefined;
  const storedTexts = listTexts(stored.template).map((text) => splitText(stored.template, text));
  const isSame = listTexts(template).every((text, at) =>
    givesSameText(comparer, wanted.tenant, splitText(template, text), storedTexts[at] ?? []),
  );
  return isSame ? { ...wanted, template: withWording(template, stored.template) } : undefined;
}

/** A secret that both texts name is not opened, so it may also be one of a node or of an outside store. */
function givesSameText(
  comparer: Comparer,
  tenant: string | undefined,
  wanted: readonly Piece[],
  stored: readonly Piece[],
): boolean {
  const fill = (pieces: readonly Piece[], other: readonly Piece[], side: Side) =>
    joinLiterals(
      pieces.map((piece) => {
        if (piece.kind !== "secret" || other.some((each) => isSameJson(each, piece))) return piece;
        const text = readSecret(comparer, tenant, piece.text, side);
        return text === undefined ? piece : { kind: "literal", text };
      }),
    );
  return isSameJson(fill(wanted, stored, "wanted"), fill(stored, wanted, "stored"));
}

type Side = "wanted" | "stored";

function readSecret({ world, newSecrets, unseal }: Comparer, tenant: string | undefined, inner: string, side: Side) {
  const reference = parseSecretReference(inner);
  if (reference === null || reference.version !== undefined) return undefined;
  const path = inTenant(reference.path, tenant);
  const row = world.get(secrets, path)?.row;
  // The instances run with another value than a secret that is just changing.
  if (side === "stored" && row?.untoldAfter !== null) return undefined;
  const coming = side === "wanted" ? newSecrets?.find((each) => each.path === path) : undefined;
  const sealed = coming?.sealed ?? row?.sealed;
  return sealed == null ? undefined : unseal?.({ ...reference, path }, sealed);
}

/**
 * Whether the stored spec should take the wording of the file. If not, it keeps its own, and is compared again at the next deployment.
 * `owned` are the workloads that run it.
 */
export function adoptsWording(world: World, owned: readonly Workload[], wanted: WorkloadSpec, stored: WorkloadSpec): boolean {
  if (findOlderNode(world, owned) !== undefined || specFaults(wanted).length > 0) return false;
  // An older command still sends the values of .env in clear. It names no secret that it did not name before.
  return listNewSecrets(wanted, stored).length > 0 || !(mayHoldClearValues(stored) || namesSealedSecret(stored.template));
}

/** An older agent would restart an instance with the wording that it first got, and takes no secret in a command. */
export function findOlderNode(world: World, owned: readonly Workload[]): string | undefined {
  const nodes = owned.flatMap(({ id }) => [
    ...world.by(placements, "workload", id).flatMap(({ row }) => (row.ended === null ? row.node : [])),
    ...volumesOfWorkload(world, id).flatMap(({ row }) => row.node ?? []),
  ]);
  return nodes.find((node) => isKnownToLack(world.get(agents, node)?.row, "rewording"));
}

/** One event for each place that has the wording of `from`. They move together, because a release finds its instances by its template. */
export const rewordPlaces = (places: readonly SpecPlace[], from: WorkloadSpec, to: Template): readonly DomainEvent[] =>
  places
    .filter(({ spec }) => spec.tenant === from.tenant && hasSameWording(spec.template, from.template))
    .map(({ spec, reword }) => reword(withWording(spec.template, to)));

/** A secret that was set a moment ago would restart its first users, although they run with its value. */
export const announceNewSecrets = (world: World, wanted: WorkloadSpec, stored: WorkloadSpec): readonly DomainEvent[] =>
  listNewSecrets(wanted, stored).flatMap((path) => {
    const row = world.get(secrets, path)?.row;
    if (row === undefined || row.untoldAfter === null || world.countBy(workloads, "secret", path) > 0) return [];
    return SecretAnnounced.of(path, { revision: row.changes[0].revision });
  });

function listNewSecrets(wanted: WorkloadSpec, stored: WorkloadSpec): readonly string[] {
  const named = secretPathsOf(stored.template, stored.tenant);
  return secretPathsOf(wanted.template, wanted.tenant).filter((path) => !named.includes(path));
}
