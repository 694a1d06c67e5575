/** A store of the caller's own had no `onRoleChanged` up to 0.2.0: its role is polled. */
import { withField, withOwnWorld, type Loose } from "@aether/core/released/parameters";
import type { EventStore } from "@aether/store/types";
import * as current from "../../src/backup/service.ts";

export * from "../../src/backup/service.ts";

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
