/** Fills the secrets that blueprints list in `generated_secrets`. A value is sealed here, so no command holds its plaintext. */
import { randomInt } from "node:crypto";
import { GenerateSecret } from "@aether/core/internal/delivery/copies/commands";
import { listMissingSecrets } from "@aether/core/internal/delivery/copies/generated-secrets";
import type { NodeController } from "../../cluster/runner/controller.ts";
import type { Keyring } from "../../workloads/secrets/keyring.ts";
import { seal } from "../../workloads/secrets/seal.ts";

/** These need no escaping in a URL, a shell or a configuration file. */
const alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";
const passwordChars = 32;

export const secretGenerator = (keyring: Keyring): NodeController => ({
  name: "generated-secrets",
  start: ({ world }) => ({
    async reconcile() {
      const missing = listMissingSecrets(world);
      if (missing.length === 0) return [];
      const [key] = await keyring();
      return missing.map((path) => GenerateSecret.of(path, { sealed: seal(key, path, makePassword()) }));
    },
  }),
});

const makePassword = (): Buffer =>
  Buffer.from(Array.from({ length: passwordChars }, () => alphabet[randomInt(alphabet.length)]).join(""));
