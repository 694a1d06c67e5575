/**
 * Puts a volume's secrets into its backup, and takes them out again (docs/internals/workloads.md).
 *
 * They are one tag, so they live exactly as long as the backup. restic encrypts tags, but every user of the node can read its arguments. So the
 * tag is encrypted too, under the repository's master key: a new cluster can read that key, and a new password does not change it.
 */
import { hkdfSync } from "node:crypto";
import { isRecord } from "@aether/core/internal/kernel/json";
import { carriedSecretBytesMax } from "@aether/core/internal/storage/job/limits";
import type { CarriedSecret } from "@aether/core/internal/storage/job/shapes";
import type { Sealed } from "@aether/core/internal/workloads/secret/events";
import { sealJson, unsealJson } from "../../workloads/resources/sealed-json.ts";
import type { Job } from "./job.ts";
import type { Stored } from "./restic-output.ts";
import type { Restic } from "./restic.ts";
import { askMembers, requireValue } from "./secrets.ts";

/** `value` is Base64. */
type StoredSecret = CarriedSecret & { readonly value: string };

const tagName = "secrets";

/** The backup's tag. None if the order names no secret. */
export async function packSecrets(job: Job, restic: Restic): Promise<readonly string[]> {
  const { secrets = [] } = job.order;
  const answers = await ask(job, secrets);
  const stored: StoredSecret[] = [];
  const missing: string[] = [];
  for (const [index, secret] of secrets.entries()) {
    const answer = answers[index];
    // The data is worth a backup without the value too.
    if (answer === undefined || "fault" in answer) missing.push(secret.path);
    // A longer value is one that a person has set, and so has elsewhere. The secret's row keeps it too.
    else if (Buffer.byteLength(answer.value, "base64") <= carriedSecretBytesMax) stored.push({ ...secret, value: answer.value });
  }
  if (missing.length > 0) job.outcome.missingSecrets = missing;
  return stored.length === 0 ? [] : [`${tagName}=${sealJson(await deriveKey(restic), stored).toString("base64url")}`];
}

/** Adds the backup's values to the job's outcome, sealed for the secrets that the order names. The leader reports those that are missing. */
export async function unpackSecrets(job: Job, { tags }: Pick<Stored, "tags">): Promise<void> {
  const tag = tags.get(tagName);
  if (tag === undefined || job.order.secrets === undefined) return;
  const stored = decrypt(await deriveKey(await job.restic()), tag);
  const found = job.order.secrets.flatMap((secret, _index, wanted) => {
    const match = findCounterpart(secret, wanted, stored);
    return match === undefined ? [] : { ...match, path: secret.path };
  });
  const values = found.map(({ value }) => value);
  const answers = await ask(job, found, values);
  job.outcome.sealedSecrets = found.map(({ path }, index) => {
    const sealed = requireValue(answers[index], `the secret ${path} cannot go with the data`);
    return { path, sealed: JSON.parse(sealed.toString()) as Sealed };
  });
}

/**
 * The backup's secret that stands for this one of the volume's `wanted` secrets. Another application has other paths, and its service may
 * have another name. The variable or file alone decides only if it is unambiguous, because a wrong value would lock the service out.
 */
function findCounterpart(secret: CarriedSecret, wanted: readonly CarriedSecret[], stored: readonly StoredSecret[]) {
  const exact = stored.find(({ path }) => path === secret.path) ?? stored.find(({ use }) => use === secret.use);
  if (exact !== undefined) return exact;
  const isAtSamePlace = ({ use }: CarriedSecret): boolean => withoutService(use) === withoutService(secret.use);
  const candidates = stored.filter(isAtSamePlace);
  return candidates.length === 1 && wanted.filter(isAtSamePlace).length === 1 ? candidates[0] : undefined;
}

/** A use begins with the name of a service, which has no space. */
const withoutService = (use: string): string => use.slice(use.indexOf(" ") + 1);

async function ask({ fetchSecrets, signal }: Job, secrets: readonly CarriedSecret[], toSeal?: readonly string[]) {
  const paths = secrets.map(({ path }) => path);
  return fetchSecrets === undefined || paths.length === 0 ? [] : askMembers(() => fetchSecrets(paths, toSeal), signal);
}

async function deriveKey(restic: Restic): Promise<Buffer> {
  const { encrypt: masterKey } = await restic.readMasterKey();
  return Buffer.from(hkdfSync("sha256", Buffer.from(masterKey, "base64"), "aether/backup-secrets/v1", "cipher", 32));
}

/** None if the key does not fit, as after `restic copy` to another repository. The data is worth restoring all the same. */
function decrypt(key: Buffer, tag: string): readonly StoredSecret[] {
  try {
    const list = unsealJson(key, Buffer.from(tag, "base64url"));
    return Array.isArray(list) ? list.filter(isStoredSecret) : [];
  } catch {
    return [];
  }
}

const isStoredSecret = (item: unknown): item is StoredSecret =>
  isRecord(item) && ["path", "use", "value"].every((field) => typeof item[field] === "string");
