/** Gives an instance its MAC and IP address in the entry that first places it (docs/internals/workloads.md). */
import type { DomainEvent } from "../../kernel/event.ts";
import { ipText } from "../../kernel/ip.ts";
import type { World } from "../../kernel/world.ts";
import type { Reason } from "../auction/reasons.ts";
import { nicsOf, type PlacementRow } from "../placement/state.ts";
import type { WantedNic } from "../spec/keys/machine.ts";
import type { Template } from "../spec/spec.ts";
import { explainReserved, isHeldByOther, isInRange, numberOf } from "./addresses.ts";
import { AddressHeld, AddressHoldEnded, NicAllocated, type VmNetwork } from "./events.ts";
import { explainHeld } from "./holds.ts";
import { furtherNicId, instanceOfNic, type Nic } from "./nic.ts";
import { addressHolds, nics, vmNetworks } from "./state.ts";

type Machine = NonNullable<Template["vm"]>;

export interface NicOffer {
  /** Of the placement. */
  readonly fields: Pick<PlacementRow, "nic" | "furtherNics">;
  /** None if the instance keeps what it has. */
  readonly events: readonly DomainEvent[];
}

interface OfferedNic extends Pick<NicOffer, "events"> {
  readonly nic: Nic;
}

const obstacle = (detail: string): Reason => ({ reason: "network", detail });

/** One for a batch of auctions: the rows do not show yet what the batch has given out. */
export class NicAllocator {
  readonly #world: World;
  readonly #bits: string;
  readonly #now: number;
  readonly #isUnsure: boolean;
  readonly #taken = new Set<string>();
  /** By network and tenant: no lower address of the range is free for them. */
  readonly #cursors = new Map<string, bigint>();

  constructor(world: World, bits: string, now: number, isUnsure: boolean) {
    this.#world = world;
    this.#bits = bits;
    this.#now = now;
    this.#isUnsure = isUnsure;
  }

  /** The NICs of an instance, or why it cannot have them. It takes nothing yet, because the auction may still fail. */
  offer(instance: string, tenant: string | null, { network, nics: further = [] }: Machine): NicOffer | Reason {
    // No NIC may keep or draw a MAC address that another one of the machine has, or asks for.
    const ownMacs = new Set([network, ...further].flatMap((wanted) => wanted?.mac ?? []));
    const first = network && this.#offerOne(instance, tenant, network, ownMacs);
    if (first !== undefined && "reason" in first) return first;
    const events = [...(first?.events ?? [])];
    const furtherNics: Nic[] = [];
    for (const [index, { network: name, mac }] of further.entries()) {
      const wanted = { name, address: "dhcp", ...(mac !== undefined && { mac }) };
      const offered = this.#offerOne(furtherNicId(instance, index), tenant, wanted, ownMacs);
      if ("reason" in offered) return offered;
      furtherNics.push(offered.nic);
      events.push(...offered.events);
    }
    return { fields: { ...(first && { nic: first.nic }), ...(furtherNics.length > 0 && { furtherNics }) }, events };
  }

  take({ fields, events }: NicOffer): readonly DomainEvent[] {
    for (const { mac, address } of nicsOf(fields)) for (const held of [mac, address ?? []].flat()) this.#taken.add(held);
    return events;
  }

  /** `id` is that of the NIC's row. Its MAC address is added to `ownMacs`. */
  #offerOne(id: string, tenant: string | null, wanted: WantedNic, ownMacs: Set<string>): OfferedNic | Reason {
    const instance = instanceOfNic(id);
    const network = this.#world.get(vmNetworks, wanted.name)?.row;
    if (network === undefined) return obstacle(`there is no network ${wanted.name}; see: aether workload network set --help`);
    const kept = this.#world.get(nics, id)?.row;
    const keptMac = kept === undefined || ownMacs.has(kept.mac) ? undefined : kept.mac;
    const mac = wanted.mac ?? keptMac ?? this.#drawMac(instance, ownMacs);
    ownMacs.add(mac);
    const address = this.#chooseAddress(instance, tenant, wanted, network, kept?.address);
    if (typeof address === "object") return address;
    if (this.#isTaken(instance, mac)) return obstacle(`another instance has ${mac}`);
    const allocation = { network: wanted.name, mac, ...(address !== undefined && { address }) };
    const isKept = kept?.network === wanted.name && kept.mac === mac && kept.address === address;
    const { range: _range, ...segment } = network;
    const events = [
      ...(kept?.address === undefined || kept.address === address ? [] : [AddressHeld.of(kept.address, { tenant })]),
      ...(address !== undefined && this.#world.get(addressHolds, address) ? [AddressHoldEnded.of(address, {})] : []),
      ...(isKept ? [] : [NicAllocated.of(id, { nic: allocation })]),
    ];
    return { nic: { ...allocation, ...segment }, events };
  }

  #isTaken(instance: string, held: string): boolean {
    return this.#taken.has(held) || isHeldByOther(this.#world, instance, held);
  }

  #findObstacle(instance: string, tenant: string | null, network: VmNetwork, address: string): Reason | undefined {
    const reserved =
      explainReserved(this.#world, network, address) ?? explainHeld(this.#world, address, tenant, this.#now, this.#isUnsure);
    if (reserved !== undefined) return obstacle(`${address} is ${reserved}`);
    return this.#isTaken(instance, address) ? obstacle(`another instance has ${address}`) : undefined;
  }

  /** Undefined: the site's DHCP server decides. */
  #chooseAddress(
    instance: string,
    tenant: string | null,
    wanted: WantedNic,
    network: VmNetwork,
    kept: string | undefined,
  ): string | Reason | undefined {
    const checked = (address: string): string | Reason => this.#findObstacle(instance, tenant, network, address) ?? address;
    if (wanted.address !== undefined) return wanted.address === "dhcp" ? undefined : checked(wanted.address);
    if (network.range === undefined) return undefined;
    if (kept !== undefined && isInRange(network, kept)) return checked(kept);
    const last = numberOf(network.range.to);
    const cursor = `${wanted.name} ${tenant ?? ""}`;
    for (let value = this.#cursors.get(cursor) ?? numberOf(network.range.from); value <= last; value++) {
      this.#cursors.set(cursor, value);
      const address = checked(ipText({ bits: 32, value }));
      if (typeof address === "string") return address;
    }
    return obstacle(`the range of network ${wanted.name} has no free address`);
  }

  /** Random, and locally administered. One derived from the name would let a tenant search for a name that gives it another's address. */
  #drawMac(instance: string, ownMacs: ReadonlySet<string>): string {
    for (let value = BigInt(`0x${this.#bits.slice(-10)}`); ; value++) {
      const mac = `02${BigInt.asUintN(40, value).toString(16).padStart(10, "0").replaceAll(/../g, ":$&")}`;
      if (!ownMacs.has(mac) && !this.#isTaken(instance, mac)) return mac;
    }
  }
}
