/**
 * Finds the user's own network setup among a role's files, by reading them. A wrong guess only leaves a file, or a unit, on the host.
 *
 * 1. A script or a boot file counts if it runs a command that sets up a network, and a unit if systemd starts it before the network.
 *    A unit without such an order counts by its program (network-programs.ts).
 * 2. So does a script or a boot file that runs one of those.
 * 3. Last, so does every file that they, or the files of a known network service, name.
 */
import { readFile, stat } from "node:fs/promises";
import { basename, join } from "node:path";
import type { LauncherHost } from "../launcher/component.ts";
import { isNetworkFile, namesInterface } from "./host-network.ts";
import { listUnitProcesses, runsNetworkProgram } from "./network-programs.ts";

const commands = [
  String.raw`ip(?: +-\S+)* +(?:a|addr|address|r|ro|route|rule) +(?:a|add|append|replace|change)`,
  String.raw`ip(?: +-\S+)* +(?:l|link) +(?:add|set\b.* (?:up|master))`,
  String.raw`ifconfig +\S+ +\S+|route(?: +-\S+)* +add`,
  "ifup|ifenslave|brctl|ovs-vsctl|nmcli|netplan|networkctl|dhclient|dhcpcd|udhcpc|wpa_supplicant|wg-quick|openvpn|pppd",
];
const networkCommand = new RegExp(String.raw`(?<![\w.-])(?:${commands.join("|")})(?![\w./-])`);

/** systemd.special(7): a unit that sets up the network is ordered before these targets, and a unit that uses it after them. */
const beforeNetwork = /^\s*(?:Before|WantedBy|RequiredBy)\s*=.*(?<![\w-])network(?:-online)?\.target/m;
/** Comments, and the keys with which a unit names others that it does not need. */
const idleLines = /^\s*(?:#|;|(?:After|Before|Conflicts|PartOf|WantedBy|RequiredBy|Description|Documentation)\s*=).*/gm;

const isUnitFile = (path: string): boolean => path.includes("/systemd/system/");
const isBootFile = (path: string): boolean => isUnitFile(path) || /^\/etc\/(?:rc\.local$|cron)|\/udev\/rules\.d\//.test(path);

/** Larger files are programs or data. */
const textBytesMax = 256 * 1_024;

interface ReadFile {
  readonly path: string;
  readonly setsUpNetwork: boolean;
  /** The last parts of the paths and words in it. Empty for a file that nothing runs. */
  readonly names: ReadonlySet<string>;
}

/** The paths of the role's files without which the host could lose its network. */
export async function listNetworkFiles(host: LauncherHost, paths: Iterable<string>): Promise<readonly string[]> {
  const files: ReadFile[] = [];
  const rolePaths = new Set(paths);
  const processes = await listUnitProcesses(host.root);
  for (const path of rolePaths) {
    const text = await readSmallFile(join(host.root, path));
    const file = parseFile(path, text);
    // The processes count only for a service's own file or template, because a drop-in or a timer does not show its order.
    const pids = processes.flatMap(({ pid, unit }) => (unitOf(unit) === basename(path) || unit === basename(path) ? pid : []));
    const hasProgram = isUnitFile(path) && (await runsNetworkProgram(host.root, text, rolePaths, pids));
    files.push({ ...file, setsUpNetwork: file.setsUpNetwork || hasProgram });
  }

  // A set's iteration also visits what is added meanwhile.
  const found = new Set(files.filter(({ setsUpNetwork }) => setsUpNetwork));
  // A unit that names the network's unit only uses the network.
  for (const { path } of found)
    if (!isUnitFile(path)) for (const caller of files.filter(({ names }) => names.has(basename(path)))) found.add(caller);
  for (const file of files) if (isNetworkFile(file.path)) found.add(file);
  const byName = Map.groupBy(files, ({ path }) => basename(path));
  for (const { path, names } of found) {
    const dropIns = isUnitFile(path) ? files.filter((file) => isUnitFile(file.path) && unitOf(file.path) === unitOf(path)) : [];
    for (const file of [...dropIns, ...[...names].flatMap((name) => byName.get(name) ?? [])]) found.add(file);
  }
  return [...found].map(({ path }) => path);
}

/** The unit that a unit file or a drop-in belongs to, and for `NAME@INSTANCE.service` its template. A timer counts as its service. */
export const unitOf = (path: string): string =>
  (path.split("/systemd/system/").at(-1) ?? "")
    .replace(/\.d\/.*/, "")
    .replace(/@.*(?=\.\w+$)/, "@")
    .replace(/\.(?:timer|path)$/, ".service");

export const listUnitsOf = (paths: readonly string[]): ReadonlySet<string> => new Set(paths.filter(isUnitFile).map(unitOf));

/** The size on the host counts, because a role's empty file may have become a database. */
async function readSmallFile(path: string): Promise<string> {
  const found = await stat(path).catch(() => null);
  return found?.isFile() === true && found.size <= textBytesMax ? readFile(path, "utf8") : "";
}

function parseFile(path: string, text: string): ReadFile {
  const isRun = text.startsWith("#!") || path.endsWith(".sh") || isBootFile(path);
  const code = isRun || isNetworkFile(path) ? text.replaceAll(idleLines, "").replaceAll(/\\\n|\t/g, " ") : "";
  const setsUpNetwork =
    (isRun && networkCommand.test(code)) ||
    (isUnitFile(path) && beforeNetwork.test(text)) ||
    (path.includes("/udev/rules.d/") && namesInterface(text));
  return { path, setsUpNetwork, names: new Set(code.match(/\w[\w.@+-]*(?![\w.@+/-])/g)) };
}
