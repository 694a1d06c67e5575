/** The controllers of backups as the runner sees them. They are apart because a push may take hours. */
import type { World } from "@aether/core/internal/kernel/world";
import type { NodeController } from "../runner/controller.ts";

/** Does what is due, and tells `wakeIn` when the next pass is needed. A change of what it reads from `world` brings one too. */
export type BackupPass = (wakeIn: (ms: number) => void, world?: World) => Promise<void>;
export type BackupPasses = Readonly<Record<"write" | "push", BackupPass>> & { readonly check?: BackupPass };

export interface BackupPort {
  readonly current: { readonly passes: BackupPasses };
  /** Calls back when `current` has been replaced. Returns the unsubscriber. */
  onRestart?(restarted: () => void): () => void;
}

export function backupControllers(port: BackupPort): readonly NodeController[] {
  const createController = (pass: keyof BackupPasses): NodeController => ({
    name: `backup-${pass}`,
    runsOn: "member",
    start: ({ world, wake, wakeIn }) => {
      const unsubscribe = port.onRestart?.(wake);
      const reconcile = async () => {
        await port.current.passes[pass]?.(wakeIn, world);
        return [];
      };
      return { reconcile, stop: () => unsubscribe?.() };
    },
  });
  return [createController("write"), createController("push"), createController("check")];
}
