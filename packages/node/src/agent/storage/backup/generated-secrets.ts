/**
 * Puts a volume's generated secrets into its backup, and takes them out again (docs/internals/workloads/secrets.md#secrets-and-data).
 *
 * They are one tag, so they live exactly as long as the backup. restic encrypts tags, but every user of the node can read its arguments. So the
 * tag is encrypted too, under the repository's master key: a new cluster can read that key, and a new password does not change it.
 */
import { createCipheriv, createDecipheriv, hkdfSync, randomBytes } from "node:crypto";
import { parseJson, isRecord } from "@aether/core/internal/kernel/json";
import { carriedSecretBytesMax } from "@aether/core/internal/storage/job/limits";
import type { CarriedSecret } from "@aether/core/internal/storage/job/shapes";
import type { Sealed } from "@aether/core/internal/workloads/secret/events";
import type { Job } from "./job.ts";
import { type Stored, parseMessage } from "./restic-output.ts";
import type { Restic } from "./restic.ts";
import { askMembers } from "./secrets.ts";

/** `value` is Base64. */
type StoredSecret = CarriedSecret & { readonly value: string };

const tagName = "secrets";
const algorithm = "aes-256-gcm";
const nonceBytes = 12;
const authTagLength = 16;

/** restic's arguments for the tag. None if the order names no secret. */
export async function packSecrets(job: Job, restic: Restic): Promise<readonly string[]> {
  const stored: StoredSecret[] = [];
  const missing: string[] = [];
  for (const secret of job.order.secrets ?? []) {
    // The data is worth a backup without the value too.
    const value = await ask(job, secret.path).catch(() => null);
    job.signal.throwIfAborted();
    if (value === null) {
      missing.push(secret.path);
      continue;
    }
    // A longer value is one that a person has set, and so has elsewhere.
    if (value.length <= carriedSecretBytesMax) stored.push({ ...secret, value: value.toString("base64") });
  }
  if (missing.length > 0) job.outcome.missingSecrets = missing;
  return stored.length === 0 ? [] : ["--tag", `${tagName}=${encrypt(await deriveKey(restic), stored)}`];
}

/** Adds the backup's values to the job's outcome, sealed for the secrets that the order names. The leader reports those that are missing. */
export async function unpackSecrets(job: Job, { tags }: Pick<Stored, "tags">): Promise<void> {
  const tag = tags.get(tagName);
  if (tag === undefined || job.order.secrets === undefined) return;
  const stored = decrypt(await deriveKey(await job.restic()), tag);
  const sealedSecrets = [];
  for (const { path, use } of job.order.secrets) {
    const found = stored.find((each) => each.path === path) ?? stored.find((each) => each.use === use);
    if (found === undefined) continue;
    const answer = await ask(job, path, [found.value]);
    sealedSecrets.push({ path, sealed: JSON.parse(answer.toString()) as Sealed });
  }
  job.outcome.sealedSecrets = sealedSecrets;
}

function ask({ fetchSecrets, signal }: Job, path: string, toSeal?: readonly string[]): Promise<Buffer> {
  return askMembers(async () => fetchSecrets?.([path], toSeal) ?? [], signal, `the secret ${path} cannot go with the data`);
}

/** `restic cat masterkey` prints `{mac, encrypt}` (restic's design document, "Keys, Encryption and MAC"). */
async function deriveKey(restic: Restic): Promise<Buffer> {
  const masterKey = parseMessage(await restic.run(["cat", "masterkey", "--no-lock", "--quiet"]))["encrypt"];
  if (typeof masterKey !== "string") throw new Error("restic has printed no master key");
  return Buffer.from(hkdfSync("sha256", Buffer.from(masterKey, "base64"), "aether/backup-secrets/v1", "cipher", 32));
}

function encrypt(key: Buffer, stored: readonly StoredSecret[]): string {
  const nonce = randomBytes(nonceBytes);
  const cipher = createCipheriv(algorithm, key, nonce);
  return Buffer.concat([nonce, cipher.update(JSON.stringify(stored)), cipher.final(), cipher.getAuthTag()]).toString("base64url");
}

/** None if the key does not fit, as after `restic copy` to another repository. The data is worth restoring all the same. */
function decrypt(key: Buffer, tag: string): readonly StoredSecret[] {
  const bytes = Buffer.from(tag, "base64url");
  try {
    const decipher = createDecipheriv(algorithm, key, bytes.subarray(0, nonceBytes), { authTagLength });
    decipher.setAuthTag(bytes.subarray(-authTagLength));
    const list = parseJson(
      Buffer.concat([decipher.update(bytes.subarray(nonceBytes, -authTagLength)), decipher.final()]).toString(),
    );
    return Array.isArray(list) ? list.filter(isStoredSecret) : [];
  } catch {
    return [];
  }
}

const isStoredSecret = (item: unknown): item is StoredSecret =>
  isRecord(item) && ["path", "use", "value"].every((field) => typeof item[field] === "string");
