/** The networks of `allow`, and visitors' addresses. An IPv4 address is never in an IPv6 network, not even in ::/0. */
import { parseIp, parseSubnet, type Ip, type Subnet } from "@aether/core/internal/kernel/ip";

export const parseNetworks = (networks: readonly string[]): readonly Subnet[] =>
  networks.flatMap(
    (network) => parseSubnet(network.includes("/") ? network : `${network}/${network.includes(":") ? 128 : 32}`) ?? [],
  );

export const parseVisitor = (address: string): Ip | null => parseIp(address.replace(/^::ffff:/i, ""));
