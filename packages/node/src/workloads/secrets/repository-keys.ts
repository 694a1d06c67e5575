/** Derives the keys of the repositories below the cluster's address, so that the operator's password stays with the members. */
import { hash } from "node:crypto";
import type { StorageGrant } from "@aether/core/internal/storage/job/grant";
import type { FetchedSecret } from "@aether/core/internal/workloads/secret/names";
import { deriveRepositoryKey } from "../../agent/storage/backup/repositories/key-file.ts";
import { extractSecretText } from "../../agent/workloads/resources/secrets.ts";
import type { MemberSecrets } from "./service.ts";

const keptKeysMax = 10_000;

/** A key takes a third of a second in the pool of threads that also syncs the log. So one is derived at a time, and each only once. */
export function storageSecretServer(secrets: Pick<MemberSecrets, "forAgent">) {
  const keys = new Map<string, Promise<Buffer>>();
  let queue: Promise<unknown> = Promise.resolve();

  function derive(password: string, name: string): Promise<Buffer> {
    const id = hash("sha256", `${name}\n${password}`);
    const known = keys.get(id);
    if (known !== undefined) return known;
    if (keys.size >= keptKeysMax) keys.clear();
    const key = queue.then(() => deriveRepositoryKey(password, name));
    keys.set(id, key);
    queue = key.catch(() => keys.delete(id));
    return key;
  }

  return async ({ secret, repository }: StorageGrant): Promise<FetchedSecret | undefined> => {
    const [answer] = await secrets.forAgent([secret]);
    if (repository === undefined || answer === undefined || "fault" in answer) return answer;
    try {
      const password = extractSecretText(secret, Buffer.from(answer.value, "base64"));
      return { value: (await derive(password, repository)).toString("base64") };
    } catch (error) {
      return { fault: (error as Error).message, isOutage: false };
    }
  };
}
