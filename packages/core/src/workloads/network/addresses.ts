/** Which addresses of a network a machine may have. */
import { agents } from "../../cluster/agent/state.ts";
import { joinedMembers } from "../../cluster/member/state.ts";
import { parseAddress } from "../../kernel/address.ts";
import { lastOf, parseIp, parseSubnet } from "../../kernel/ip.ts";
import type { World } from "../../kernel/world.ts";
import { placements } from "../placement/state.ts";
import type { VmNetwork } from "./events.ts";
import { instanceOfNic } from "./nic.ts";
import { nics } from "./state.ts";

export const numberOf = (address: string): bigint => parseIp(address)?.value ?? 0n;

/** Whether it lies in the subnet, and is neither its first nor its broadcast address. */
export function isHostOf(subnetText: string, address: string): boolean {
  const subnet = parseSubnet(subnetText);
  return subnet !== null && subnet.value < numberOf(address) && numberOf(address) < lastOf(subnet);
}

export const isInRange = ({ range }: Pick<VmNetwork, "range">, address: string): boolean =>
  range !== undefined && numberOf(range.from) <= numberOf(address) && numberOf(address) <= numberOf(range.to);

/** Why no machine can have the address. It completes "ADDRESS is …". */
export function explainReserved(world: World, { subnet, gateway }: VmNetwork, address: string): string | undefined {
  if (!isHostOf(subnet, address)) return `no host's address in ${subnet}`;
  if (address === gateway) return "the gateway";
  const isNode =
    world.countBy(agents, "host", address) > 0 ||
    joinedMembers(world).some((member) => parseAddress(member.address)?.host === address);
  return isNode ? "a node's address" : undefined;
}

/** Whether another instance has this MAC or IP address, allocated or in a placement that may still run. */
export const isHeldByOther = (world: World, instance: string, held: string): boolean =>
  world.by(nics, "holds", held).some(({ id }) => instanceOfNic(id) !== instance) ||
  world.by(placements, "nic", held).some(({ row }) => `${row.workload}.${row.slot}` !== instance);
