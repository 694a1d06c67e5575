/** The Ethernet NICs of a machine, from sysfs. */
import type { networkInterfaces } from "node:os";
import { basename, join } from "node:path";
import { realMac } from "@aether/core/internal/metal/hardware/identity";
import { inventoryLimits } from "@aether/core/internal/metal/hardware/inventory-limits";
import type { Nic } from "@aether/core/internal/metal/hardware/inventory";
import { factAt, namesIn, pciAddressIn, resolveLink } from "./sysfs.ts";

export type Interfaces = ReturnType<typeof networkInterfaces>;

const ethernet = "1";
const speedMbpsMax = 10_000_000;

/** Without bonds, VLANs, bridges, wireless NICs and virtual functions. A NIC has the addresses of a bond or VLAN with its MAC. */
export function findNics(root: string, interfaces: Interfaces = {}): readonly Nic[] {
  const nics = namesIn(root, "sys/class/net").flatMap((name): Nic[] => {
    const folder = join(root, "sys/class/net", name);
    const device = resolveLink(folder, "device");
    const mac = realMac(factAt(folder, "bonding_slave/perm_hwaddr") || factAt(folder, "address"));
    const isOther = resolveLink(folder, "phy80211") !== "" || resolveLink(folder, "device/physfn") !== "";
    if (device === "" || mac === null || isOther || factAt(folder, "type") !== ethernet) return [];
    const speed = Number(factAt(folder, "speed"));
    const addresses = Object.entries(interfaces)
      .flatMap(([owner, entries = []]) => entries.filter((entry) => owner === name || entry.mac === mac))
      .map(({ address }) => address.replace(/%.*/, "").toLowerCase());
    return [
      {
        name,
        mac,
        driver: basename(resolveLink(device, "driver")),
        pciAddress: pciAddressIn(device),
        carrier: factAt(folder, "carrier") === "1",
        speedMbps: speed >= 1 && speed <= speedMbpsMax ? speed : null,
        addresses: [...new Set(addresses)].slice(0, inventoryLimits.addresses),
        lldp: null,
      },
    ];
  });
  const cabled = nics.filter((nic) => !isGadget(nic));
  return (cabled.length > 0 ? cabled : nics).slice(0, inventoryLimits.nics);
}

/**
 * Whether the NIC is a BMC's USB link to its host, whose MAC address may be random, or the same on every board. Real USB Ethernet adapters
 * use cdc_ncm too, but have a vendor's MAC address instead of a locally administered one.
 */
const isGadget = ({ driver, mac }: Nic): boolean =>
  ["rndis_host", "cdc_ether", "cdc_eem", "cdc_subset"].includes(driver) || (driver === "cdc_ncm" && /^.[26ae]/.test(mac));
