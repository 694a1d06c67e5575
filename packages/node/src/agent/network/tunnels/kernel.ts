/** Reads and changes the tunnels with `wg` and `ip`. */
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { runTool } from "../../workloads/runtime/tool.ts";
import { interfaceNames, TunnelInterface, type Engine } from "./interfaces.ts";
import type { Device, DeviceChange, DeviceState, KernelState, PeerState, TunnelKernel, TunnelRoute } from "./ports.ts";

/** The parts of `ip -json` that are read here. */
interface ListedLink {
  readonly ifname: string;
  readonly flags: readonly string[];
  readonly linkinfo?: { readonly info_kind?: string };
}

interface ListedRoute {
  readonly dst: string;
  readonly dev?: string;
  readonly prefsrc?: string;
  readonly metric?: number;
}

/** It keeps a NAT's mapping open, and makes a new peer shake hands at once. */
const keepaliveSeconds = 25;
/** The route of an instance on this node has the metric 0. Both exist for a moment in a migration, and that one wins. */
const routeMetric = 100;
/** Keeps a command line short of the kernel's limit. */
const peersPerCall = 200;

export class WireguardKernel implements TunnelKernel {
  readonly #namespace: string;
  readonly #interfaces: Readonly<Record<Device, TunnelInterface>>;
  readonly #engines: Record<Device, Engine> = { direct: "kernel", relayed: "kernel" };

  /** `namespace` is the router's name in /run/netns. */
  constructor(dataDir: string, namespace: string) {
    this.#namespace = namespace;
    this.#interfaces = {
      direct: new TunnelInterface(dataDir, namespace, "direct"),
      relayed: new TunnelInterface(dataDir, namespace, "relayed"),
    };
  }

  async read(needsRelayed: boolean): Promise<KernelState> {
    const links = JSON.parse(await this.#ip(["-json", "-details", "link", "show"])) as readonly ListedLink[];
    const linkOf = (device: Device) => links.find(({ ifname }) => ifname === interfaceNames[device]);
    const direct = await this.#readDevice("direct", linkOf("direct"));
    const hasRelayed = needsRelayed || linkOf("relayed") !== undefined;
    const relayed = hasRelayed ? await this.#readDevice("relayed", linkOf("relayed")) : undefined;
    return { engine: this.#engines.direct, direct, relayed };
  }

  async change(device: Device, { privateKey, port, peers, removedKeys }: DeviceChange): Promise<void> {
    const { command, name } = this.#interfaces[device].control(this.#engines[device]);
    const set = [...command, "set", name];
    // Node gives a child a socket as its input, which cannot be opened by a path. `cat` makes a pipe of it.
    if (privateKey !== undefined) await run(["sh", "-c", 'cat | "$@"', "sh", ...set, "private-key", "/dev/stdin"], privateKey);
    const clauses = [
      ...peers.map(({ key, endpoint, prefixes }) =>
        ["peer", key, "persistent-keepalive", String(keepaliveSeconds)].concat(
          endpoint === undefined ? [] : ["endpoint", endpoint],
          prefixes === undefined ? [] : ["allowed-ips", prefixes.join(",")],
        ),
      ),
      ...removedKeys.map((key) => ["peer", key, "remove"]),
    ];
    if (port !== undefined)
      await run([...set, "listen-port", String(port)]).catch((error: unknown) => {
        throw new Error(`listening at UDP port ${port} failed: ${errorText(error)}`, { cause: error });
      });
    for (let first = 0; first < clauses.length; first += peersPerCall)
      await run([...set, ...clauses.slice(first, first + peersPerCall).flat()]);
  }

  async setRoutes(routes: readonly TunnelRoute[]): Promise<void> {
    const listed = JSON.parse(await this.#ip(["-json", "-4", "route", "show"])) as readonly ListedRoute[];
    const present = new Map(
      listed
        .filter(({ dev, metric }) => metric === routeMetric && (dev === interfaceNames.direct || dev === interfaceNames.relayed))
        .map(({ dst, dev, prefsrc }) => [dst.includes("/") ? dst : `${dst}/32`, routeTarget(dev, prefsrc)]),
    );
    const wanted = new Map(routes.map(({ prefix, device, source }) => [prefix, routeTarget(interfaceNames[device], source)]));
    const lines = [
      ...[...wanted].flatMap(([prefix, target]) => (present.get(prefix) === target ? [] : `route replace ${prefix} ${target}`)),
      ...[...present].flatMap(([prefix, target]) => (wanted.has(prefix) ? [] : `route delete ${prefix} ${target}`)),
    ];
    if (lines.length > 0) await this.#ip(["-batch", "-"], `${lines.join("\n")}\n`);
  }

  async #readDevice(device: Device, link: ListedLink | undefined): Promise<DeviceState> {
    const tunnelInterface = this.#interfaces[device];
    const presentEngine = link?.linkinfo?.info_kind === "wireguard" ? "kernel" : "wireguard-go";
    const engine = link === undefined ? await tunnelInterface.create() : presentEngine;
    this.#engines[device] = engine;
    if (link?.flags.includes("UP") === false) await tunnelInterface.bringUp(engine);
    tunnelInterface.emptyLog();
    const { command, name } = tunnelInterface.control(engine);
    return parseDump(await run([...command, "show", name, "dump"]), Date.now());
  }

  #ip(words: readonly string[], input?: string): Promise<string> {
    return run(["ip", "-netns", this.#namespace, ...words], input);
  }
}

const routeTarget = (name: string | undefined, source: string | undefined): string =>
  `dev ${name} metric ${routeMetric}${source === undefined ? "" : ` src ${source}`}`;

/** The format of `wg show NAME dump` is in wg(8). */
function parseDump(dump: string, now: number): DeviceState {
  const [own = [], ...peers] = dump
    .trim()
    .split("\n")
    .map((line) => line.split("\t").map((field) => (field === "(none)" ? undefined : field)));
  const [, publicKey, port] = own;
  const parsePeer = (fields: readonly (string | undefined)[]): readonly [string, PeerState] => {
    const [key = "", , endpoint, prefixes, handshakeSeconds, received, sent] = fields;
    const handshakeAgeMs = handshakeSeconds === "0" ? null : Math.max(0, now - Number(handshakeSeconds) * 1_000);
    const counts = { sentBytes: Number(sent), receivedBytes: Number(received) };
    return [key, { endpoint, prefixes: prefixes?.split(",") ?? [], handshakeAgeMs, ...counts }];
  };
  return { publicKey, port: Number(port), peers: new Map(peers.map(parsePeer)) };
}

/** A listing of thousands of peers is large. An error never has the output, where a private key may be. */
const run = ([program = "", ...words]: readonly string[], input = ""): Promise<string> =>
  runTool(program, words, { timeout: 20_000, maxBuffer: 2 ** 26, input });
