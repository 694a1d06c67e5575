import { result, runPromise } from "effect/Effect";
import { value as reveal } from "effect/Redacted";
import { isSuccess } from "effect/Result";
import { onTestFinished } from "vitest";
import type { SecretRef } from "../../contract/provider.ts";
import { VaultClient, type VaultOptions } from "../../secrets/vault.ts";
import type { VaultWorld } from "./fake.ts";

/** Gives a value, or "Tag: message". */
export function readerOf({ url, roleId, secretId }: VaultWorld, options: Partial<VaultOptions> = {}) {
  const usual = { url, roleId, mount: "secret", authMount: "approle", provider: "local" } as const;
  const client = new VaultClient({ ...usual, secretId: async () => secretId, ...options });
  onTestFinished(() => client.close());
  return async (path: string, part: Omit<SecretRef, "path"> = {}): Promise<string> => {
    const answer = await runPromise(result(client.secrets.resolve({ path, ...part })));
    return isSuccess(answer) ? reveal(answer.success.value) : `${answer.failure._tag}: ${answer.failure.message}`;
  };
}
