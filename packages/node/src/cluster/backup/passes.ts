/** The two controllers of backups as the runner sees them. They are apart because a push may take hours. */
import type { NodeController } from "../runner/controller.ts";

/** Does what is due, and tells `wakeIn` when the next pass is needed. */
export type BackupPass = (wakeIn: (ms: number) => void) => Promise<void>;
export type BackupPasses = Readonly<Record<"write" | "push", BackupPass>>;

export interface BackupPort {
  readonly current: { readonly passes: BackupPasses };
  /** Calls back when `current` has been replaced. Returns the unsubscriber. */
  onRestart?(restarted: () => void): () => void;
}

export function backupControllers(port: BackupPort): readonly NodeController[] {
  const createController = (pass: keyof BackupPasses, watches: readonly string[]): NodeController => ({
    name: `backup-${pass}`,
    watches,
    runsOn: "member",
    start: ({ wake, wakeIn }) => {
      const unsubscribe = port.onRestart?.(wake);
      return { reconcile: () => port.current.passes[pass](wakeIn).then(() => []), stop: () => unsubscribe?.() };
    },
  });
  return [createController("write", ["backup", "cluster", "restoration"]), createController("push", ["backup"])];
}
