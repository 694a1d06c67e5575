/** Brings every value under the sealing key, while the cluster secret is being replaced. Workloads notice nothing. */
import type { Command } from "@aether/core/internal/kernel/command";
import type { Stored, World } from "@aether/core/internal/kernel/world";
import { ResealSecret } from "@aether/core/internal/workloads/secret/commands";
import type { Sealed } from "@aether/core/internal/workloads/secret/events";
import { secrets, type SecretRow } from "@aether/core/internal/workloads/secret/state";
import type { NodeController } from "../../cluster/runner/controller.ts";
import type { Keyring } from "./keyring.ts";
import { seal, unseal, type SealingKey } from "./seal.ts";

/** No key has this id. A damaged value gets it, so that it cannot hold up a rotation. */
const noKey = "0".repeat(16);
const batchMax = 64;
/** A member's keys are files, whose changes wake no controller. */
const pollMs = 1_000;

export const resealController = (keyring: Keyring): NodeController => ({
  name: "reseal-secrets",
  start: ({ world, wakeIn }) => ({
    async reconcile() {
      if (world.count(secrets) === 0) return [];
      wakeIn(pollMs);
      // A member without a key says so to whoever uses a secret.
      const [sealing, ...others] = (await keyring().catch(() => undefined)) ?? [];
      return sealing === undefined ? [] : others.flatMap((old) => resealing(world, old, sealing, batchMax));
    },
  }),
});

export const resealing = (world: World, from: SealingKey, to: SealingKey, limit = Infinity): readonly Command[] =>
  world
    .by(secrets, "key", from.id)
    .slice(0, limit)
    .flatMap(({ id, version, row: { sealed, earlier } }: Stored<SecretRow>) => {
      if (sealed === null) return [];
      const reseal = (old: Sealed): Sealed => {
        if (old.keyId !== from.id) return old;
        const value = unseal(from, id, old);
        return value === null ? { ...old, keyId: noKey } : seal(to, id, value);
      };
      return ResealSecret.of(id, {
        sealed: reseal(sealed),
        ...(earlier && { earlier: earlier.map((value) => ({ ...value, sealed: reseal(value.sealed) })) }),
        ifVersion: version,
      });
    });
