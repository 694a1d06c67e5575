import { theCluster } from "../../cluster/cluster/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import { isCloud } from "../../kernel/grammar.ts";
import { secretPathsOf } from "../spec/secrets.ts";
import { workloads, type WorkloadRow } from "../workload/state.ts";
import { isRemoved } from "../workload/transitions.ts";
import { RemoveSecretStore, SetSecretStore } from "./commands.ts";
import { SecretStoreRemoved, SecretStoreSet } from "./events.ts";
import { secretStores, storeFor } from "./state.ts";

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
  RemoveSecretStore.decidedBy((world, { id, force }) => {
    if (world.get(secretStores, id) === undefined) return noStore(id);
    const usesIt = ({ spec, wanted }: WorkloadRow): boolean =>
      !isRemoved(wanted) && secretPathsOf(spec.template, spec.tenant).some((path) => storeFor(world, path)?.id === id);
    const [user] = force ? [] : [...world.all(workloads)].flatMap((each) => (usesIt(each.row) ? each.id : [])).toSorted();
    if (user === undefined) return { events: [SecretStoreRemoved.of(id, {})] };
    return reject("conflict", `workload ${user} names a secret of store ${id}`, "with --force the store is removed anyway");
  }),
];
