import * as Schema from "effect/Schema";
import { parseSecretReference } from "../../config/references.ts";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { levelFor } from "../../kernel/features.ts";
import { hex, Index, listOf, matching, Timestamp } from "../../kernel/fields.ts";
import { Name } from "../spec/spec.ts";

export const SecretPath = Schema.String.check(
  Schema.makeFilter((path: string) =>
    parseSecretReference(path)?.path === path
      ? undefined
      : "Expected a path such as db/password: up to 256 letters, digits and _ . / -, with no empty, . or .. part",
  ),
);

/** `data` is nonce, ciphertext and tag; only node/src/workloads/secrets/seal.ts reads it. */
export const Sealed = Schema.Struct({ keyId: hex(16, 16), data: matching(/^[A-Za-z0-9+/=]{40,88000}$/, "a sealed value") });
export type Sealed = typeof Sealed.Type;

export const earlierValuesMax = 8;
/** A value that a secret had between two times. */
const EarlierValue = Schema.Struct({ sealed: Sealed, since: Timestamp, until: Timestamp });
export type EarlierValue = typeof EarlierValue.Type;
/** `earlier` replaces the row's earlier values. */
export const resealedFields = { sealed: Sealed, earlier: Schema.optionalKey(listOf(EarlierValue, earlierValuesMax)) };

export const SecretSet = defineEvent({ type: "SecretSet", fields: { sealed: Sealed } });
/** The same value under another key. */
export const SecretResealed = defineEvent({ type: "SecretResealed", fields: resealedFields });
/** Its workloads have been restarted or signalled, in the order of their names: all, or those up to `upTo`. */
export const SecretAnnounced = defineEvent({
  type: "SecretAnnounced",
  fields: { revision: Index, upTo: Schema.optionalKey(Name) },
});
/** The row stays for its history. */
export const SecretRemoved = defineEvent({ type: "SecretRemoved", fields: {} });
export const SecretForgotten = defineEvent({ type: "SecretForgotten", fields: {} });

/** The `SecretSet` that follows in this entry belongs to the new releases of these services. It restarts nobody, and the value before it is kept. */
export const SecretStaged = defineEvent({ type: "SecretStaged", fields: { services: listOf(Name, 64) } });
/** The staged value stays, and the one before it is dropped. */
export const SecretReleased = defineEvent({ type: "SecretReleased", fields: {} });
/** Its releases were taken back, so it has the value from before them again. The earlier releases have that value, and do not restart. */
export const SecretReverted = defineEvent({ type: "SecretReverted", fields: {} });

/** The files of the secret's project now have the value with this fingerprint. Only a `SecretSet` changes the secret's own value. */
export const SecretOffered = defineEvent({
  type: "SecretOffered",
  fields: { fingerprint: matching(/^[A-Za-z0-9+/=]{16}$/, "a fingerprint") },
});

/** The value that the next event replaces stays in the row, because snapshots of volumes may hold it. */
export const SecretValueKept = defineEvent({ type: "SecretValueKept", fields: {} });

/** The `SecretSet` before it in this entry has brought the value that restored data has. */
export const SecretCameWithData = defineEvent({
  type: "SecretCameWithData",
  level: levelFor("allSecretsWithData"),
  fields: {},
});

const ofProject = { level: levelFor("projectValues") } as const;

/** The secret keeps its value, and takes this one with the deployment that lists it as changed. */
export const SecretProposed = defineEvent({ ...ofProject, type: "SecretProposed", fields: { sealed: Sealed } });
/** The value is one of this application's project. That ends with the first change which belongs to no release. */
export const SecretAdopted = defineEvent({ ...ofProject, type: "SecretAdopted", fields: { application: Name } });

/** The actor is given the value of this revision, once the event is committed. */
export const SecretRead = defineEvent({ type: "SecretRead", level: levelFor("secretReads"), fields: { revision: Index } });

export const secretEvents = [
  SecretSet,
  SecretResealed,
  SecretAnnounced,
  SecretRemoved,
  SecretForgotten,
  SecretStaged,
  SecretReleased,
  SecretReverted,
  SecretOffered,
  SecretValueKept,
  SecretCameWithData,
  SecretProposed,
  SecretAdopted,
  SecretRead,
];
export type SecretEvent = EventOf<(typeof secretEvents)[number]>;
