/** Fills the secrets that blueprints list in `generated_secrets`. A value is sealed here, so no command holds its plaintext. */
import { randomInt } from "node:crypto";
import { services } from "@aether/core/internal/delivery/application/state";
import { GenerateSecret } from "@aether/core/internal/delivery/copies/commands";
import { listMissingSecrets } from "@aether/core/internal/delivery/copies/generated-secrets";
import { secretStores } from "@aether/core/internal/workloads/secret-store/state";
import { secrets } from "@aether/core/internal/workloads/secret/state";
import type { NodeController } from "../../cluster/runner/controller.ts";
import type { Keyring } from "../../workloads/secrets/keyring.ts";
import { seal } from "../../workloads/secrets/seal.ts";

/** These need no escaping in a URL, a shell or a configuration file. */
const alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";
const passwordChars = 32;

export const secretGenerator = (keyring: Keyring): NodeController => ({
  name: "generated-secrets",
  watches: [services.name, secrets.name, secretStores.name],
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
