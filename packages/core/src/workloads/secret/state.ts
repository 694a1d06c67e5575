/** A secret of the cluster: its sealed value, and who changed it when. */
import { foreignEvent, type EventContext } from "../../kernel/event.ts";
import type { Table, World } from "../../kernel/world.ts";
import { type Sealed, type SecretEvent, type EarlierValue, earlierValuesMax } from "./events.ts";
import { owningTenant } from "./names.ts";

export interface SecretChange {
  readonly revision: number;
  readonly action: "set" | "removed";
  readonly by: string;
  readonly at: number;
}

export interface SecretRow {
  /** Null: it is removed. */
  readonly sealed: Sealed | null;
  /** Newest first. */
  readonly changes: readonly [SecretChange, ...SecretChange[]];
  /** Workloads whose names sort after this have not been told of the newest change. Null: all have. */
  readonly untoldAfter: string | null;
  /** The change `revision` belongs to the deployments that these services have under way. `previous` is the value before it. */
  readonly staged?: { readonly services: readonly string[]; readonly revision: number; readonly previous: Sealed };
  /** The newest change has taken a staged value back, with the releases of these services. */
  readonly revertedWith?: readonly string[];
  /** The fingerprint of the value that a deployment has offered last, whether or not the secret took it. */
  readonly offered?: string;
  /** The present value has come back with restored data. Level 9. */
  readonly cameWithData?: true;
  /** Of a secret that data holds, or that releases have changed. Newest first. */
  readonly earlier?: readonly EarlierValue[];
  /** A value that waits for its deployment. Level 9. */
  readonly proposed?: Sealed;
  /** Since this time only the application's releases have changed the value. Level 9. */
  readonly project?: { readonly application: string; readonly since: number };
  /** Who was given the value, newest first. Apart from `changes`, so that readings push no change out. Level 9. */
  readonly reads?: readonly Omit<SecretChange, "action">[];
}

const changesMax = 50;
/** Workloads are told of a change only after this delay, so that a key and its certificate, set one after the other, arrive together. */
export const settleMs = 1_000;
const removedKeptMs = 90 * 86_400_000;

/** The key of the indexes `owner` and `removed`. */
export const ownerKey = (tenant: string | undefined): string => tenant ?? "-";

export const dueOf = ({ sealed, changes: [{ at }], untoldAfter }: SecretRow): number | null => {
  if (sealed === null) return at + removedKeptMs;
  return untoldAfter === null ? null : at + settleMs;
};

export const secrets: Table<SecretRow, "key" | "owner" | "removed" | "staged" | "reverted"> = {
  name: "secret",
  indexes: {
    key: ({ sealed, earlier = [] }) =>
      sealed === null ? [] : [...new Set([sealed.keyId, ...earlier.map((value) => value.sealed.keyId)])],
    owner: (_row, id) => [ownerKey(owningTenant(id))],
    removed: ({ sealed }, id) => (sealed === null ? [ownerKey(owningTenant(id))] : []),
    staged: ({ staged }) => staged?.services ?? [],
    reverted: ({ revertedWith = [] }) => revertedWith,
  },
  due: dueOf,
};

export const sealedAt = (world: World, path: string): Sealed | undefined => world.get(secrets, path)?.row.sealed ?? undefined;

/** The value just before this time. Undefined if the row no longer has it. */
export function findValueBefore({ sealed, changes, earlier = [] }: SecretRow, time: number): Sealed | undefined {
  if (changes[0].at < time) return sealed ?? undefined;
  return earlier.find(({ since, until }) => since < time && time <= until)?.sealed;
}

/** The nonce, which is a keyed hash of path and value. It tells equal values without keeping one. */
export const fingerprintOf = ({ data }: Sealed): string => data.slice(0, 16);

/** Whether the secret has the value that was offered last, so that the next offer may change it. */
export const followsOffers = ({ sealed, offered }: SecretRow): boolean => sealed !== null && offered === fingerprintOf(sealed);

/** How many values this key still seals. `keyIdOf` in node/src/workloads/secrets/seal.ts gives the id of a CA's key. */
export const countSealedBy = (world: World, keyId: string): number => world.countBy(secrets, "key", keyId);

export function evolveSecret(row: SecretRow | undefined, event: SecretEvent, { at, actor }: EventContext): SecretRow | undefined {
  const changed = (action: SecretChange["action"]): SecretRow["changes"] => [
    { revision: (row?.changes[0].revision ?? 0) + 1, action, by: actor.name, at },
    ...(row?.changes.slice(0, changesMax - 1) ?? []),
  ];
  const offer = row?.offered === undefined ? {} : { offered: row.offered };
  const reads = row?.reads === undefined ? {} : { reads: row.reads };
  const history = { ...(row?.earlier && { earlier: row.earlier }), ...reads };
  const project = row?.project === undefined ? {} : { project: row.project };
  if (event.type === "SecretSet") {
    const changes = changed("set");
    if (row?.staged?.revision !== changes[0].revision)
      return { sealed: event.sealed, changes, untoldAfter: "", ...offer, ...history };
    // What is staged for no release is a database's new password. No rollback and no commit may take that back, so it is not the project's.
    const ofRelease = row.staged.services.length > 0 && project;
    return { sealed: event.sealed, changes, untoldAfter: null, staged: row.staged, ...offer, ...history, ...ofRelease };
  }
  if (event.type === "SecretRemoved") return { sealed: null, changes: changed("removed"), untoldAfter: null, ...reads };
  if (row === undefined) throw new Error(`${event.type} of secret ${event.id}, which does not exist`);
  switch (event.type) {
    case "SecretResealed": {
      const values = { sealed: event.sealed, ...(event.earlier && { earlier: event.earlier }) };
      // A proposed value is under the former key.
      const { proposed: _proposed, ...kept } = row;
      // Another key gives the same value another fingerprint.
      if (followsOffers(row)) return { ...kept, ...values, offered: fingerprintOf(event.sealed) };
      // The project's unchanged value would look like a new one, and replace the value of the restored data.
      const { offered: _offered, ...withoutOffer } = kept;
      return { ...(row.cameWithData === true ? withoutOffer : kept), ...values };
    }
    case "SecretCameWithData":
      return { ...row, cameWithData: true };
    case "SecretValueKept": {
      if (row.sealed === null) return row;
      const value = { sealed: row.sealed, since: row.changes[0].at, until: at };
      return { ...row, earlier: [value, ...(row.earlier ?? [])].slice(0, earlierValuesMax) };
    }
    case "SecretProposed":
      return { ...row, proposed: event.sealed };
    case "SecretAdopted":
      return { ...row, project: { application: event.application, since: at } };
    case "SecretRead":
      return { ...row, reads: [{ revision: event.revision, by: actor.name, at }, ...(row.reads ?? [])].slice(0, changesMax) };
    case "SecretOffered":
      return { ...row, offered: event.fingerprint };
    case "SecretAnnounced":
      return { ...row, untoldAfter: event.upTo ?? null };
    case "SecretStaged": {
      // A release that replaces one under way goes back to the value of the stable release, too.
      const previous = row.staged?.previous ?? row.sealed;
      if (previous === null) throw new Error(`secret ${event.id} has no value to keep`);
      return { ...row, staged: { services: event.services, revision: row.changes[0].revision + 1, previous } };
    }
    case "SecretReleased": {
      const { staged: _staged, ...released } = row;
      return released;
    }
    case "SecretReverted":
      if (row.staged === undefined) throw new Error(`secret ${event.id} is not staged`);
      return {
        sealed: row.staged.previous,
        changes: changed("set"),
        untoldAfter: null,
        ...(row.staged.services.length > 0 && { revertedWith: row.staged.services }),
        ...history,
        ...project,
      };
    case "SecretForgotten":
      return undefined;
    default:
      throw foreignEvent("secret", event);
  }
}
