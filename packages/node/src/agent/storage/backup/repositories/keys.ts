/** Gives a repository below the cluster's address the keys of the policy's password. Each step can be repeated. */
import { parseJson, isRecord } from "@aether/core/internal/kernel/json";
import type { Job } from "../job.ts";
import { isWrongPassword, type Restic } from "../restic.ts";
import { keyHost, makeNodeKeyFile, makeOperatorKeyFile, nodePasswordOf } from "./key-file.ts";

/** No backup is made before this, so the operator's password opens every repository that has one. */
export async function addOperatorKey(job: Job, restic: Restic): Promise<void> {
  await addKeys(job, restic, [makeOperatorKeyFile]);
}

/**
 * Adds the new keys, and only then removes the former ones. A key that a person has added stays, and so does the one that the shared
 * repository was made with: other policies and clusters may use it.
 */
export async function changePassword(job: Job): Promise<void> {
  const { repositories } = job;
  const { repositories: [target] = [], witness } = job.order.storage ?? {};
  const [next = "", former] = target?.keysFrom ?? [];
  job.reportProgress({ step: `changing the password of ${target?.name}`.slice(0, 100) });
  if (!(await repositories.exists(target?.name ?? ""))) {
    // Somebody has deleted it, and nothing is left to open.
    if (witness !== undefined && (await repositories.exists(witness))) return;
    throw new Error(`this node has no repository ${repositories.location} to give the new password; mount it there`);
  }
  const wanted = await addKeys(job, await repositories.open(), [makeOperatorKeyFile, makeNodeKeyFile]);
  const restic = await repositories.openWith([nodePasswordOf(await repositories.fetchKey(next))]);
  const marked = (await listKeys(restic)).filter(({ hostName }) => hostName === keyHost);
  // The key that `restic init` has made for the nodes has no mark.
  const first = former === undefined ? [] : await findKeyOf(job, former);
  for (const id of new Set([...marked, ...first].map((key) => String(key["id"]))))
    if (!wanted.some((each) => each.startsWith(id))) await restic.run(["key", "remove", id]);
}

/** Resolves with their ids. */
async function addKeys(job: Job, restic: Restic, makers: readonly (typeof makeOperatorKeyFile)[]): Promise<readonly string[]> {
  const { name = "", keysFrom: [password = ""] = [] } = job.order.storage?.repositories[0] ?? {};
  const key = await job.repositories.fetchKey(password);
  const masterKey = await restic.readMasterKey();
  const files = makers.map((make) => make(name, key, masterKey));
  const present = await restic.run(["list", "keys", "--no-lock", "--quiet"]);
  for (const { id, content } of files) if (!present.includes(id)) await job.repositories.putFile(`keys/${id}`, content);
  return files.map(({ id }) => id);
}

async function findKeyOf({ repositories }: Job, password: string) {
  const restic = await repositories.openWith([nodePasswordOf(await repositories.fetchKey(password))]);
  const keys = await listKeys(restic).catch((error: unknown) => {
    if (isWrongPassword(error)) return [];
    throw error;
  });
  return keys.filter(({ current }) => current === true);
}

async function listKeys(restic: Restic) {
  const keys = parseJson(await restic.run(["key", "list", "--json", "--no-lock"]));
  return Array.isArray(keys) ? keys.filter(isRecord) : [];
}
