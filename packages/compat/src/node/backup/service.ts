/** A store of the caller's own had no `onRoleChanged` up to 0.2.0: its role is polled. */
import { withField, withOwnWorld, type Loose } from "../../core/parameters.ts";
import type { EventStore } from "../../store/types.ts";
import * as current from "@aether/node/internal/cluster/backup/service";

export * from "@aether/node/internal/cluster/backup/service";

type OwnStore = Loose<Omit<EventStore, "onRoleChanged">>;
const lookMs = 200;

export const roleWatcherOf = (store: Pick<EventStore, "role">) => (changed: () => void) => {
  let before = JSON.stringify(store.role);
  const timer = setInterval(() => {
    if (before === JSON.stringify(store.role)) return;
    before = JSON.stringify(store.role);
    changed();
  }, lookMs);
  return () => clearInterval(timer);
};

export function startBackups(p: Omit<current.BackupServiceParts, "store"> & { readonly store: OwnStore }): current.BackupService {
  const store = "onRoleChanged" in p.store ? p.store : withField(p.store, "onRoleChanged", () => roleWatcherOf(p.store));
  return withOwnWorld(current.startBackups)({ ...p, store: store as EventStore });
}
