/** Works out a guest's address from its DHCP traffic and from its guest agent. The leader decides whether that address counts. */
import { isIPv4 } from "node:net";
import { isInSubnet, parseIp, parseSubnet } from "@aether/core/internal/kernel/ip";
import { isRecord } from "@aether/core/internal/kernel/json";
import type { FoundAddress, Nic } from "@aether/core/internal/workloads/network/nic";
import { broadcast, infiniteLease, messageTypes, noAddress, type DhcpMessage } from "./dhcp.ts";

/** A guest renews after half of its lease. If a restarting agent has missed that, the next renewal comes at about the lease's end. */
const leaseGraceMs = 30_000;

export class AddressFinder {
  readonly #nic: Nic;
  readonly #isConfined: boolean;
  #lease: { readonly found: FoundAddress; readonly endsAt: number } | undefined;
  /** What the guest agent has last listed for the NIC. */
  #listed: readonly string[] = [];

  /** It begins with what the log has. Nobody here has heard the last renewal, so that lease runs from now. */
  constructor(nic: Nic, isConfined: boolean, now: number) {
    this.#nic = nic;
    this.#isConfined = isConfined;
    if (nic.found?.by === "dhcp") this.#startLease(nic.found.address, nic.found.leaseSeconds, now);
    else if (nic.found !== undefined) this.#listed = [nic.found.address];
  }

  findAddress(now: number): FoundAddress | undefined {
    const given = this.#nic.address;
    const listed = this.#listed;
    const lease = this.#lease !== undefined && now < this.#lease.endsAt ? this.#lease.found : undefined;
    if (given !== undefined && listed.includes(given)) return undefined;
    if (lease !== undefined && (this.#isConfined || listed.length === 0 || listed.includes(lease.address))) return lease;
    const subnet = parseSubnet(this.#nic.subnet);
    const address = listed.find((each) => subnet !== null && isInSubnet(parseIp(each), subnet)) ?? listed[0];
    return address === undefined ? undefined : { address, by: "guest" };
  }

  snoop({ isReply, type, clientMac, yourAddress, destination, leaseSeconds }: DhcpMessage, now: number): void {
    if (clientMac !== this.#nic.mac) return;
    if (!isReply && (type === messageTypes.release || type === messageTypes.decline)) this.#lease = undefined;
    // Anybody who can reach the guest can send it an ACK. Only a host on its segment can send one to an address that the guest has not got yet.
    if (!isReply || type !== messageTypes.ack || yourAddress === noAddress || ![broadcast, yourAddress].includes(destination))
      return;
    this.#startLease(yourAddress, leaseSeconds, now);
    this.#listed = [];
  }

  /** `interfaces`: the answer to guest-network-get-interfaces, which the guest can make up. */
  takeInterfaces(interfaces: unknown): void {
    const entriesOf = (list: unknown) => (Array.isArray(list) ? list.filter(isRecord) : []);
    this.#listed = entriesOf(interfaces)
      .filter(({ "hardware-address": mac }) => typeof mac === "string" && mac.toLowerCase() === this.#nic.mac)
      .flatMap((each) => entriesOf(each["ip-addresses"]))
      .flatMap(({ "ip-address": address }) => (typeof address === "string" && isIPv4(address) ? address : []))
      .filter((address) => !address.startsWith("169.254."));
  }

  #startLease(address: string, leaseSeconds = infiniteLease, now: number): void {
    this.#lease = { found: { address, by: "dhcp", leaseSeconds }, endsAt: now + 1_000 * leaseSeconds + leaseGraceMs };
  }
}
