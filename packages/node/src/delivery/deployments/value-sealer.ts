/** Encrypts the values that earlier releases have stored in clear. core/src/delivery/application/sealing.ts decides which. */
import { randomBytes } from "node:crypto";
import { SealValues } from "@aether/core/internal/delivery/application/commands";
import { digestOfValues, listUnsealed, planSealing } from "@aether/core/internal/delivery/application/sealing";
import type { Command } from "@aether/core/internal/kernel/command";
import type { World } from "@aether/core/internal/kernel/world";
import type { NodeController } from "../../cluster/runner/controller.ts";
import type { Keyring } from "../../workloads/secrets/keyring.ts";
import { seal, type SealingKey } from "../../workloads/secrets/seal.ts";

const batchMax = 16;

export const valueSealer = (keyring: Keyring): NodeController => ({
  name: "seal-values",
  start: ({ world }) => ({
    async reconcile() {
      if (listUnsealed(world).length === 0) return [];
      const [key] = await keyring();
      return listSealings(world, key);
    },
  }),
});

export function listSealings(world: World, key: SealingKey): readonly Command[] {
  const commands: Command[] = [];
  for (const owner of listUnsealed(world)) {
    const suffix = randomBytes(4).toString("hex");
    const sealing = planSealing(world, owner, suffix);
    if (sealing.kind !== "ready") continue;
    const { path, values } = sealing;
    const sealed = seal(key, path, Buffer.from(values));
    commands.push(SealValues.of(owner, { suffix, digest: digestOfValues(path, values), sealed }));
    if (commands.length === batchMax) break;
  }
  return commands;
}
