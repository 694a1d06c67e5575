/** Docker's networks: a bridge with NAT for each tenant, which Docker keeps apart from all others. They stay until the node leaves. */
import { natName } from "../networks.ts";
import { docker, ifStatus, inspect } from "./api.ts";

interface Network {
  readonly IPAM: { readonly Config: readonly { readonly Subnet: string }[] | null };
}

/** Before API 1.44 two requests at once can make two networks of one name, which no container can then join. */
const asking = new Map<string | null, Promise<readonly string[]>>();

/** Makes the network if it is missing. It asks each time, because `docker network prune` removes one that is idle. */
export function readSubnets(tenant: string | null): Promise<readonly string[]> {
  const read = () => inspect<Network>(`/networks/${natName(tenant)}`);
  const create = () =>
    docker("POST", "/networks/create", { json: { Name: natName(tenant), Driver: "bridge", CheckDuplicate: true } });
  const ask = async (): Promise<readonly string[]> => {
    const known = await read().catch(ifStatus(404));
    if (known === null) await create().catch(ifStatus(409));
    const network = known ?? (await read());
    return (network.IPAM.Config ?? []).map(({ Subnet }) => Subnet);
  };
  return asking.getOrInsertComputed(tenant, () => ask().finally(() => asking.delete(tenant)));
}
