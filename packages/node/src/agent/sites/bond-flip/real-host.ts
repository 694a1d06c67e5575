/** A flip's ports on a real host. Its files are below `bond-flip/` in the agent's data folder: docs/internals/files.md. */
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { constants, existsSync, readFileSync } from "node:fs";
import { access, rm, statfs } from "node:fs/promises";
import { isIPv6 } from "node:net";
import { dirname, join } from "node:path";
import { bondFault, type FlipOrder } from "@aether/core/internal/sites/bond-flip/protocol";
import type { Bond } from "@aether/core/internal/sites/facts/events";
import { errnoOf, listFolder, readIfThere, syncFolder, writeAtomically } from "@aether/system/internal/durable-file";
import { readBonds } from "../../../host/bonds.ts";
import { bootClock } from "../../boot-clock.ts";
import type { OperationHost } from "../../maintenance/operation/handlers.ts";
import { DetachedCommands } from "../../maintenance/rollout/detached.ts";
import { bootId } from "../../workloads/runtime/processes.ts";
import { DrbdReader } from "../facts/drbd-reader.ts";
import { planBootConfig, writeConfigFile } from "./boot-config.ts";
import { flipFolder, readNote, saveNote } from "./note.ts";
import { addRoutes, checkBridges, deviceTowards, prepareChange, readDevices, readRoutes } from "./running-mode.ts";
import { FlipSteps, type FlipPorts } from "./steps.ts";
import { Trial } from "./trial.ts";
import { peerSocket } from "./udp-socket.ts";

const commandFile = "command";
const cutOffFile = "cut-off";
/** TMPFS_MAGIC and RAMFS_MAGIC of statfs(2). */
const inMemory = new Set([0x01_02_19_94, 0x85_84_58_f6]);

const readBond = (name: string): Bond | null => readBonds().find((bond) => bond.name === name) ?? null;

export async function openFlipSteps(host: OperationHost): Promise<FlipSteps> {
  const folder = join(host.folder.path, flipFolder);
  const boot = bootId();
  const boots = join(folder, "boots");
  for (const other of await listFolder(boots)) if (other !== boot) await rm(join(boots, other), { recursive: true, force: true });
  const processes = new DetachedCommands(join(boots, boot));
  // Not `host.program`: a machine that was installed from a cloud image has only the agent's bundle, and that starts much sooner.
  const words = [process.execPath, process.argv[1] ?? "", "bond-trial", folder] as const;
  return new FlipSteps({
    ...host,
    boot,
    readNote: () => readNote(folder),
    saveNote: (note) => saveNote(folder, note),
    syncNote: () => syncFolder(folder),
    command: (operation, command) => writeAtomically(join(folder, commandFile), `${operation} ${command}`),
    markCutOff: (operation) => writeAtomically(join(folder, cutOffFile), `${operation} yes`),
    startTrial: () => processes.start("trial", { words }),
    killTrial: () => processes.kill("trial"),
    inspect: (order) => inspect(host.root, order),
    async readDrbd() {
      const reader = new DrbdReader("/", () => undefined);
      return (await reader.read().finally(() => reader.stop())).devices;
    },
  });
}

async function inspect(root: string, order: FlipOrder): ReturnType<FlipPorts["inspect"]> {
  const { bond: name, from, to, ports, path, udpPort } = order;
  // In a test `root` stands for a host, and the bonds would be those of the computer that runs it.
  if (root !== "/" || process.getuid?.() !== 0) throw new Error("its agent is not root, and so cannot change the network");
  const bond = readBond(name);
  const fault = bondFault(bond, from, ports);
  if (fault !== null) throw new Error(`${name} ${fault}`);
  if (to === "802.3ad" && Number(await readIfThere(`/sys/class/net/${name}/bonding/arp_interval`)) > 0)
    throw new Error(`${name} monitors its ports by ARP, which the kernel would switch off for ${to}; use miimon`);
  const { manager, files } = await planBootConfig(root, order);
  const devices = await readDevices(name);
  for (const file of files) await checkLasting(file.path);
  const names = devices.map(({ ifname }) => ifname);
  await checkBridges(root, names, order.linkTimeoutMs);
  const routes = await readRoutes(devices);
  const byNexthop = routes.find((route) => route.includes(" nhid "));
  if (byNexthop !== undefined)
    throw new Error(`the route ${byNexthop} uses a nexthop object, which a flip would delete; give the route its own gateway`);
  if (path !== null) {
    const device = await deviceTowards(path.own, path.peer);
    if (!names.includes(device)) throw new Error(`it reaches ${path.peer} by ${device}, not by ${name}`);
    await checkPortIsFree(path.own, udpPort);
  }
  const addresses = devices
    .flatMap(({ addr_info }) => addr_info.filter(({ scope }) => scope === "global"))
    .map(({ local, prefixlen }) => `${local}/${prefixlen}`);
  const facts = { addresses: addresses.slice(0, 64), manager, files: files.map((file) => file.path) };
  return { oldPrimary: from === "active-backup" ? (bond?.active ?? null) : null, files, routes, facts };
}

async function checkLasting(file: string): Promise<void> {
  let folder = dirname(file);
  while (!existsSync(folder)) folder = dirname(folder);
  await access(folder, constants.W_OK).catch((error: unknown) => {
    throw new Error(`${folder} cannot be written (${errnoOf(error)}), so no boot would keep the new mode`);
  });
  if (inMemory.has((await statfs(folder)).type)) throw new Error(`${folder} is in memory, so no boot would keep the new mode`);
}

async function checkPortIsFree(address: string, port: number): Promise<void> {
  const socket = createSocket(isIPv6(address) ? "udp6" : "udp4").bind(port, address);
  await once(socket, "listening")
    .catch((error: unknown) => {
      throw new Error(`it cannot listen at UDP port ${port} of ${address} (${errnoOf(error)}); choose another with --udp-port`);
    })
    .finally(() => socket.close());
}

/** `aetherd bond-trial FOLDER`, which only the agent starts. */
export async function runTrial(folder: string): Promise<void> {
  const note = await readNote(folder);
  const path = note?.order.path ?? null;
  if (note === null || path === null || note.isClosed) return;
  const { bond, ports, udpPort } = note.order;
  const write = (event: string, fields: object): void =>
    void process.stdout.write(`${new Date().toISOString()} ${event} ${JSON.stringify(fields)}\n`);
  // Its output is a file, and a full disk must not end the process that takes the bond back.
  process.stdout.on("error", () => undefined);
  let socketFault = "";
  const onFault = ({ message }: Error): void =>
    void (message !== socketFault && write("no-socket", { why: (socketFault = message) }));
  await new Trial(note, {
    clock: bootClock(),
    boot: bootId(),
    log: { info: write, warn: write },
    socket: peerSocket(path.own, path.peer, udpPort, onFault),
    readNote: () => readNote(folder),
    saveNote: (newer) => saveNote(folder, newer),
    command: () => readWord(join(folder, commandFile), note.operation, ["flip", "confirm", "revert"]),
    isCutOff: () => readWord(join(folder, cutOffFile), note.operation, ["yes"]) !== null,
    readBond: async () => readBond(bond),
    readRoutes: async () => readRoutes(await readDevices(bond)),
    addRoutes: async (routes) => void (await addRoutes(routes)),
    async prepare(mode, primary) {
      const apply = await prepareChange({ bond, ports, mode, primary, routes: note.routes });
      return async () => {
        const complaints = await apply();
        if (complaints !== "") write("ip", { complaints });
      };
    },
    writeFile: writeConfigFile,
  }).run();
}

/** The file has an operation's id and one word. A person may have written it: docs/runbooks/bond-flip.md. */
function readWord<Word extends string>(file: string, operation: string, words: readonly Word[]): Word | null {
  if (!existsSync(file)) return null;
  try {
    const [id, word] = readFileSync(file, "utf8").trim().split(" ");
    return id === operation ? (words.find((each) => each === word) ?? null) : null;
  } catch {
    return null;
  }
}
