/**
 * The files from which a host makes its bond at the next boot. A flip adds a file that overrides the mode, and edits none of the host's:
 * see "drop-in" in systemd.netdev(5), and netplan-generate(8) for the order of netplan's files.
 */
import { mkdir, rm } from "node:fs/promises";
import { basename, dirname, join } from "node:path";
import type { FlipOrder, StageFacts } from "@aether/core/internal/sites/bond-flip/protocol";
import { listFolder, readIfThere, syncFolder, writeDurably } from "@aether/system/internal/durable-file";
import type { ConfigFile } from "./note.ts";

export interface BootConfig {
  readonly manager: StageFacts["manager"];
  readonly files: readonly ConfigFile[];
}

type Wanted = Pick<FlipOrder, "bond" | "from" | "to" | "ports" | "primary">;
type Planned = readonly [path: string, text: string];

/** A file of one name hides those in later folders. */
const unitFolders = ["etc", "run", "usr/local/lib", "usr/lib"].map((top) => `${top}/systemd/network`);
const dropIn = "zz-aether-flip.conf";
/** The kernel's own interval for 802.3ad. */
const monitorMs = 100;
const heading = "# Written by `aether site bond flip`. It overrides the other files of this bond.\n";

/** Reads only. Throws, with the name of the cause, if a flip could not make the next boot come up in the new mode. */
export async function planBootConfig(root: string, wanted: Wanted): Promise<BootConfig> {
  const { bond, from, to } = wanted;
  const other = await findOtherManager(root, bond);
  if (other !== null) throw new Error(`${other} configures ${bond}, and only systemd-networkd and netplan can keep a new mode`);
  const netdev = await findNetdev(root, bond);
  if (netdev === undefined)
    throw new Error(`no file of systemd-networkd or netplan makes ${bond}, so no boot would keep its mode`);
  const yaml = join(root, `etc/netplan/zz-aether-${bond}.yaml`);
  const manager = netdev.name.startsWith("10-netplan-") ? "netplan" : "systemd-networkd";
  // netplan renders its files at boot, so they lack a flip since then.
  const ownYaml = (manager === "netplan" && (await readIfThere(yaml))) || "";
  const configured = /^ +mode: "(.*)"$/m.exec(ownYaml)?.[1] ?? valueOf(netdev.text, "Bond", "Mode") ?? "balance-rr";
  if (configured !== from) throw new Error(`${bond} runs as ${from}, but its next boot would make it ${configured}`);
  const unfit = unfitKeysOf(to).find((key) => !["", "0"].includes(valueOf(netdev.text, "Bond", key) ?? ""));
  if (unfit !== undefined)
    throw new Error(`${netdev.name} sets ${unfit}, so no boot could make ${bond} in the mode ${to}; remove that setting`);
  const ownDropIn = dropInOf(root, netdev.name);
  const addsMonitor = needsMonitor(netdev.text, ownYaml || ((await readIfThere(ownDropIn)) ?? ""));
  const ofMode: Planned =
    manager === "netplan"
      ? await netplanFile(yaml, wanted, addsMonitor)
      : [ownDropIn, `[Bond]\nMode=${to}\n${addsMonitor ? `MIIMonitorSec=${monitorMs}ms\n` : ""}`];
  const planned = [...(await portFiles(root, wanted)), ofMode];
  const files = planned.map(async ([path, text]) => ({ path, before: await readIfThere(path), after: `${heading}${text}` }));
  return { manager, files: await Promise.all(files) };
}

/**
 * The kernel monitors links by itself only in 802.3ad, so in another mode a bond whose files name no interval would not fail over after the
 * next boot. `own` is the file of an earlier flip: an interval in it is not the host's, and must be written again.
 */
function needsMonitor(netdev: string, own: string): boolean {
  const isOn = (key: string): boolean => Number.parseFloat(valueOf(netdev, "Bond", key) ?? "") > 0;
  return /MIIMonitorSec|mii-monitor-interval/.test(own) || !(isOn("MIIMonitorSec") || isOn("ARPIntervalSec"));
}

/** systemd-networkd passes these on in any mode. The kernel then refuses to make the bond at all (`unsuppmodes` in bond_options.c). */
const unfitKeysOf = (mode: Wanted["to"]): readonly string[] =>
  mode === "802.3ad" ? ["ARPIntervalSec", "ARPValidate"] : ["AdActorSystemPriority", "AdActorSystem", "AdUserPortKey"];

const dropInOf = (root: string, unit: string): string => join(root, "etc/systemd/network", `${unit}.d`, dropIn);

/** Does nothing if the file is so already, which also holds on a full disk. Null removes it. */
export async function writeConfigFile(path: string, text: string | null): Promise<void> {
  if ((await readIfThere(path)) === text) return;
  if (text === null) return rm(path).then(() => syncFolder(dirname(path)));
  // systemd-networkd is not root, so the folder is open to all. netplan warns of files that others can read.
  await mkdir(dirname(path), { recursive: true });
  await writeDurably(path, text, path.endsWith(".yaml") ? 0o600 : 0o644);
  await syncFolder(dirname(dirname(path)));
}

async function netplanFile(path: string, { bond, to }: Wanted, addsMonitor: boolean): Promise<Planned> {
  const later = (await listFolder(dirname(path))).find((name) => /^(?!zz-aether-).*\.yaml$/.test(name) && name > basename(path));
  if (later !== undefined) throw new Error(`netplan's file ${later} would override the new mode; give it an earlier name`);
  const monitor = addsMonitor ? `        mii-monitor-interval: ${monitorMs}\n` : "";
  return [path, `network:\n  version: 2\n  bonds:\n    "${bond}":\n      parameters:\n        mode: "${to}"\n${monitor}`];
}

/**
 * Drop-ins that leave exactly the wanted port the primary, or none. Without one, two hosts on direct cables can choose different ports at a
 * boot, and then nothing passes. In the other modes the kernel refuses a primary. They are for netplan's units too, since a later file of
 * netplan cannot take a primary back.
 */
async function portFiles(root: string, { ports, primary }: Wanted): Promise<readonly Planned[]> {
  const units = new Map<string, string>();
  for (const port of ports)
    units.set(port, basename(/^NETWORK_FILE="?([^"\n]*)/m.exec(await readState(root, "systemd/netif/links", port))?.[1] ?? ""));
  const own = primary === null ? null : (units.get(primary) ?? "");
  if (own === "") throw new Error(`systemd-networkd does not tell which file configures ${primary}`);
  if ([...units.values()].filter((name) => name === own).length > 1)
    throw new Error(`${own} configures several ports, so it cannot make ${primary} the primary; give each port a file`);
  const planned: Planned[] = [];
  for (const name of new Set(units.values())) {
    const text = await readUnit(root, name);
    const isSet = (key: string): boolean => /^(?:1|y|yes|t|true|on)$/i.test(valueOf(text, "Network", key) ?? "");
    if (isSet("PrimarySlave") !== (name === own) || isSet("ActiveSlave"))
      planned.push([dropInOf(root, name), `[Network]\nPrimarySlave=${name === own}\nActiveSlave=false\n`]);
  }
  return planned;
}

async function findOtherManager(root: string, bond: string): Promise<string | null> {
  if (/^managed=true\r?$/m.test(await readState(root, "NetworkManager/devices", bond))) return "NetworkManager";
  const folder = join(root, "etc/network");
  const names = ["interfaces", ...(await listFolder(join(folder, "interfaces.d"))).map((name) => `interfaces.d/${name}`)];
  const texts = await Promise.all(names.map((name) => readIfThere(join(folder, name)).catch(() => null)));
  const stanzas = texts.flatMap((text) => [...(text ?? "").matchAll(/^[ \t]*iface[ \t]+(\S+)/gm)]);
  return stanzas.some(([, name]) => name === bond) ? "ifupdown" : null;
}

/** A file below /run that has the device's index as its name. */
async function readState(root: string, folder: string, device: string): Promise<string> {
  const index = (await readIfThere(join(root, "sys/class/net", device, "ifindex")))?.trim();
  return (index !== undefined && (await readIfThere(join(root, "run", folder, index)))) || "";
}

async function findNetdev(root: string, bond: string): Promise<{ name: string; text: string } | undefined> {
  for (const name of await namesIn(root, "", ".netdev")) {
    const text = await readUnit(root, name);
    if (valueOf(text, "NetDev", "Name") !== bond) continue;
    const later = (await namesIn(root, `${name}.d`, ".conf")).find((each) => each > dropIn);
    if (later !== undefined) throw new Error(`${name}.d/${later} would override the new mode; give it an earlier name`);
    return { name, text };
  }
  return undefined;
}

/** With its drop-ins. Empty if there is none. */
async function readUnit(root: string, name: string): Promise<string> {
  const read = async (path: string): Promise<string> => {
    const texts = await Promise.all(unitFolders.map((folder) => readIfThere(join(root, folder, path))));
    return texts.find((text) => text !== null) ?? "";
  };
  if (name === "") return "";
  const paths = [name, ...(await namesIn(root, `${name}.d`, ".conf")).map((each) => `${name}.d/${each}`)];
  return (await Promise.all(paths.map(read))).join("\n");
}

async function namesIn(root: string, below: string, ending: string): Promise<readonly string[]> {
  const lists = await Promise.all(unitFolders.map((folder) => listFolder(join(root, folder, below))));
  return [...new Set(lists.flat())].filter((name) => name.endsWith(ending)).toSorted();
}

/** The last assignment counts (systemd.syntax(7)). */
function valueOf(text: string, section: string, key: string): string | undefined {
  let current: string = "";
  let value: string | undefined = undefined;
  for (const line of text.split("\n").map((each) => each.trim())) {
    const [, name, assigned] = /^(\w+)\s*=\s*(.*)$/.exec(line) ?? [];
    if (line.startsWith("[")) current = line;
    else if (current === `[${section}]` && name === key) value = assigned;
  }
  return value;
}
