/** Bonds as the kernel prints them: drivers/net/bonding/bond_procfs.c. */
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { Bond } from "@aether/core/internal/sites/facts/events";

/** The descriptions of `bond_mode_name` in bond_main.c, and the names that the option `mode` takes. */
const modes = [
  ["load balancing (round-robin)", "balance-rr"],
  ["fault-tolerance (active-backup)", "active-backup"],
  ["load balancing (xor)", "balance-xor"],
  ["fault-tolerance (broadcast)", "broadcast"],
  ["IEEE 802.3ad", "802.3ad"],
  ["transmit load balancing", "balance-tlb"],
  ["adaptive load balancing", "balance-alb"],
] as const;

const folder = "proc/net/bonding";

/** Null for a file that is not there: the driver is not loaded, or the bond was deleted just now. */
function ifThere<T>(read: () => T): T | null {
  try {
    return read();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return null;
    throw error;
  }
}

/** `root` holds proc and sys. The kernel answers these files from memory. */
export const bondNames = (root = "/"): readonly string[] => ifThere(() => readdirSync(join(root, folder)).toSorted()) ?? [];

export const readBonds = (root = "/"): readonly Bond[] =>
  bondNames(root).flatMap((name) => {
    const text = ifThere(() => readFileSync(join(root, folder, name), "utf8"));
    const mtu = ifThere(() => readFileSync(join(root, "sys/class/net", name, "mtu"), "utf8"))?.trim() ?? "";
    return text === null ? [] : { ...parseBond(name, text), mtu: /^\d{1,6}$/.test(mtu) ? Number(mtu) : null };
  });

const field = (section: string, label: string): string | undefined =>
  new RegExp(`^[ \\t]*${label}: (.*)$`, "m").exec(section)?.[1]?.trim();

/** Throws on a text that names no known mode. The file does not have the MTU. */
export function parseBond(name: string, text: string): Bond {
  const [head = "", ...ports] = text.split(/^(?=Slave Interface: )/m);
  const mode = modes.find(([description]) => field(head, "Bonding Mode")?.startsWith(description))?.[1];
  if (mode === undefined) throw new Error(`/${folder}/${name} names no known mode`);
  const port = (label: string): string | null => {
    const [word = "None"] = field(head, label)?.split(" ") ?? [];
    return word === "None" ? null : word;
  };
  return {
    name,
    mode,
    up: field(head, "MII Status") === "up",
    mtu: null,
    primary: port("Primary Slave"),
    active: port("Currently Active Slave"),
    ports: ports
      .map((section) => ({ name: field(section, "Slave Interface") ?? "", up: field(section, "MII Status") === "up" }))
      .toSorted((a, b) => (a.name < b.name ? -1 : 1)),
    lacp: parseLacp(head),
  };
}

/** A reader without CAP_NET_ADMIN gets neither the aggregator nor the line that there is none. */
function parseLacp(head: string): Bond["lacp"] {
  if (head.includes("has no active aggregator")) return { partner: null, ports: 0 };
  const partner = /^(?:[0-9a-f]{2}:){5}[0-9a-f]{2}$/.exec(field(head, "Partner Mac Address") ?? "")?.[0];
  if (partner === undefined) return null;
  const ports = Number(/^\d{1,4}$/.exec(field(head, "Number of ports") ?? "")?.[0] ?? 0);
  return { partner: partner === "00:00:00:00:00:00" ? null : partner, ports };
}
