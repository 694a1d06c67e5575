/**
 * The recovery file (docs/internals/cluster.md). It holds only what opens the cluster's backups. All else is in
 * those backups, so the file does not age with the cluster.
 */
import { randomBytes, scryptSync } from "node:crypto";
import * as Schema from "effect/Schema";
import { sealJson, unsealJson } from "@aether/node/internal/agent/workloads/resources/sealed-json";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";

const Recovery = Schema.Struct({
  name: Schema.String,
  clusterSecret: Schema.String,
  /** Where the members were reached when the file was written. */
  endpoints: Schema.Array(Schema.String),
  remote: Schema.String,
  /** For a bucket, these two are the access key and the secret key. */
  remoteUser: Schema.String,
  remoteToken: Schema.NullOr(Schema.String),
  remoteCa: Schema.NullOr(Schema.String),
  remoteRegion: Schema.optionalKey(Schema.String),
});
export type Recovery = typeof Recovery.Type;
export type RecoveryRemote = Omit<Recovery, "name" | "clusterSecret" | "endpoints">;

const label = "AETHER RECOVERY FILE";
const armour = new RegExp(`-----BEGIN ${label}-----([^-]*)-----END ${label}-----`);
const version = 1;
/** The version and the salt. */
const headerBytes = 1 + 16;
const nonceAndTagBytes = 12 + 16;
/** OWASP's parameters for scrypt: each guess takes 128 MiB. */
const cost = { N: 2 ** 17, r: 8, p: 1, maxmem: 256 * 2 ** 20 };

/** Keyboards of different systems compose accented letters differently. */
const deriveKey = (passphrase: string, header: Buffer): Buffer =>
  scryptSync(passphrase.normalize("NFKC"), header.subarray(1, headerBytes), 32, cost);

/** Text, so that a password manager or a sheet of paper can hold it. */
export function sealRecovery(recovery: Recovery, passphrase: string): string {
  const header = Buffer.concat([Buffer.of(version), randomBytes(headerBytes - 1)]);
  const sealed = Buffer.concat([header, sealJson(deriveKey(passphrase, header), recovery)]);
  const lines = sealed.toString("base64").match(/.{1,64}/g) ?? [];
  const title = `The recovery file of the cluster ${recovery.name}. See: aether cluster rebuild --help`;
  return [title, `-----BEGIN ${label}-----`, ...lines, `-----END ${label}-----`, ""].join("\n");
}

/** It needs no passphrase, so a wrong file is refused before a person types one. */
export function parseSealed(text: string, path: string): Buffer {
  const sealed = Buffer.from(armour.exec(text)?.[1] ?? "", "base64");
  if (sealed.length <= headerBytes + nonceAndTagBytes)
    throw usage(`${path} is no recovery file, or is cut off`, "aether backup recovery-file FILE writes one");
  if (sealed[0] !== version) throw usage(`${path} is of a newer release, or damaged`, "use the release of aether that wrote it");
  return sealed;
}

export function openRecovery(sealed: Buffer, passphrase: string): Recovery {
  const key = deriveKey(passphrase, sealed);
  try {
    return Schema.decodeUnknownSync(Recovery)(unsealJson(key, sealed.subarray(headerBytes)));
  } catch {
    throw new Failure(
      exit.rejected,
      "the passphrase is wrong, or the recovery file is damaged",
      "try again, or take another copy",
    );
  }
}
