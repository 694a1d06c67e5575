/** Gives the copy of an application its own secrets. A value is opened and sealed again here, so no command holds its plaintext. */
import { SetCopiedSecret } from "@aether/core/internal/delivery/app-copy/commands";
import { listPendingSecrets, type PendingSecret } from "@aether/core/internal/delivery/app-copy/secrets";
import type { Sealed } from "@aether/core/internal/workloads/secret/events";
import type { NodeController } from "../../cluster/runner/controller.ts";
import type { Keyring, Keys } from "../../workloads/secrets/keyring.ts";
import { seal, unseal } from "../../workloads/secrets/seal.ts";

export const secretCopier = (keyring: Keyring): NodeController => ({
  name: "copied-secrets",
  start: ({ world }) => ({
    async reconcile() {
      const pending = listPendingSecrets(world);
      if (pending.length === 0) return [];
      const keys = await keyring();
      return pending.map((secret) => SetCopiedSecret.of(secret.copy, { path: secret.path, sealed: sealAgain(keys, secret) }));
    },
  }),
});

function sealAgain(keys: Keys, { path, originalPath, sealed }: PendingSecret): Sealed | null {
  const key = keys.find(({ id }) => id === sealed?.keyId);
  const value = key === undefined || sealed === undefined ? null : unseal(key, originalPath, sealed);
  return value === null ? null : seal(keys[0], path, value);
}
