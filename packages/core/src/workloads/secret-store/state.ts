/** An outside store of secrets: Vault, or that of the cluster's cloud. */
import type { Stored, Table, World } from "../../kernel/world.ts";
import type { SecretStore, SecretStoreEvent } from "./events.ts";

export const secretStores: Table<SecretStore, "prefix"> = { name: "secret-store", indexes: { prefix: ({ prefix }) => [prefix] } };

export const evolveSecretStore = (_row: SecretStore | undefined, event: SecretStoreEvent): SecretStore | undefined =>
  event.type === "SecretStoreSet" ? event.store : undefined;

/** The one with the longest prefix of this path. */
export function storeFor(world: World, path: string): Stored<SecretStore> | undefined {
  for (let end = path.lastIndexOf("/"); end > 0; end = path.lastIndexOf("/", end - 1)) {
    const [store] = world.by(secretStores, "prefix", path.slice(0, end + 1));
    if (store !== undefined) return store;
  }
  return undefined;
}
