import { theCluster } from "../cluster/state.ts";
import { isSameJson } from "../kernel/canonical-json.ts";
import { reject, type Rejection } from "../kernel/command.ts";
import { isCloud } from "../kernel/grammar.ts";
import { RemoveSecretStore, SetSecretStore } from "./commands.ts";
import { SecretStoreRemoved, SecretStoreSet } from "./events.ts";
import { secretStores } from "./state.ts";

const storesMax = 64;

export const noStore = (name: string): Rejection =>
  reject("not_found", `there is no secret store ${name}`, "aether secret store list shows the stores");

export const secretStoreRules = [
  SetSecretStore.decidedBy((world, { id, store }) => {
    const row = world.get(secretStores, id)?.row;
    const holder = world.by(secretStores, "prefix", store.prefix).find((other) => other.id !== id);
    if (holder !== undefined) return reject("conflict", `store ${holder.id} has the prefix ${store.prefix}`, "choose another");
    if (/^vault\//i.test(store.prefix))
      return reject("invalid", "vault/ is kept for the secret IDs with which members log in", "choose another prefix");
    if (store.vault === undefined && !isCloud(theCluster(world)?.row.provider ?? "local"))
      return reject("conflict", "this cluster is in no cloud", "name a Vault with --url");
    if (row === undefined && world.count(secretStores) >= storesMax)
      return reject("too_large", `a cluster has at most ${storesMax} secret stores`, "remove some first");
    return { events: isSameJson(row, store) ? [] : [SecretStoreSet.of(id, { store })] };
  }),
  RemoveSecretStore.decidedBy((world, { id }) =>
    world.get(secretStores, id) === undefined ? noStore(id) : { events: [SecretStoreRemoved.of(id, {})] },
  ),
];
