/**
 * Two nodes and a stranger on one LAN, in namespaces of a test's own, with no route out. The routers are joined by a plain veth in place of
 * WireGuard, which has tests of its own.
 */
import { spawn, spawnSync, type ChildProcessWithoutNullStreams } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { join } from "node:path";
import { toolEnvironment } from "../../workloads/runtime/tool.ts";
import { NodeNetwork, removeNetwork } from "../node-network.ts";
import type { HostEnvironment } from "../ports.ts";
import { Programs } from "../programs.ts";
import { routerNamespace, taskNamespace } from "../router/names.ts";

const main = join(import.meta.dirname, "echo-main.ts");
const trial = "ip link add name br0 type bridge && nft 'add table t; add chain t c { type nat hook output priority 0; }'";
export const canMakeSite =
  process.getuid?.() === 0 &&
  spawnSync("unshare", ["--net", "--mount", "sh", "-c", trial], { env: toolEnvironment() }).status === 0;

/** `npm run test:tools` only unpacks iptables, so that nothing on this computer starts to use it. */
const unpacked = join(process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache"), "aether-netavark/usr");
export const hasIptables = existsSync(join(unpacked, "sbin/xtables-nft-multi"));
export const iptablesScript = (backend: "nft" | "legacy", program = "iptables"): string => `#!/bin/sh
libraries=${unpacked}/lib/x86_64-linux-gnu
LD_LIBRARY_PATH=$libraries XTABLES_LIBDIR=$libraries/xtables exec ${unpacked}/sbin/xtables-${backend}-multi ${program} "$@"
`;

export const lanAddresses = { n1: "192.0.2.1", n2: "192.0.2.2", stranger: "192.0.2.9" } as const;
export type NodeName = "n1" | "n2";

const keys = { direct: "direct", relayed: "relayed" };
const tunnelReport = { engine: "kernel", keys, rotated: 0, endpoints: [], isBehindNat: false, brokenPaths: [] } as const;

export class Site {
  readonly folder = mkdtempSync(join(tmpdir(), "aether-network-"));
  readonly #children: ChildProcessWithoutNullStreams[] = [];
  /** Until the site is open every program fails, so that nothing can reach this computer's own network. */
  #lan = new Programs(["false"]);
  #now = 0;

  async open(): Promise<void> {
    // It ends with its input, so also when the test's process dies. Named namespaces live in its /run/netns alone.
    const script = "mkdir -p /run/netns; mount -t tmpfs tmpfs /run/netns; echo; exec cat";
    const holder = spawn("unshare", ["--net", "--mount", "sh", "-ec", script], { env: toolEnvironment() });
    this.#children.push(holder);
    await once(holder.stdout, "data");
    if (hasIptables) writeFileSync(join(this.folder, "iptables"), iptablesScript("nft"), { mode: 0o755 });
    const path = `PATH=${this.folder}:${toolEnvironment()["PATH"]}`;
    this.#lan = new Programs(["nsenter", `--target=${holder.pid}`, "--net", "--mount", "env", path]);
    await this.#lan.ip(["link add name br0 up type bridge"]);
    for (const [name, address] of Object.entries(lanAddresses)) {
      await this.#lan.ip([`netns add ${name}`, `link add name to-${name} up master br0 type veth peer name eth0 netns ${name}`]);
      await this.host(name).ip(["link set lo up", "link set eth0 up", `address add ${address}/24 dev eth0`]);
    }
  }

  host = (name: string): Programs => this.#lan.inNamespace(name);
  router = (node: NodeName): Programs => this.host(this.#routerName(node));
  instance = (node: NodeName, placement: string): Programs => this.host(taskNamespace(this.#routerName(node), placement));

  /** The network of a newly started agent. */
  startAgent(node: keyof typeof lanAddresses, environment: () => HostEnvironment): NodeNetwork {
    mkdirSync(join(this.folder, node), { recursive: true });
    return new NodeNetwork({
      node,
      dataDir: join(this.folder, node),
      // Each reading of the clock is an hour later, so a receipt holds back no refusal.
      clock: { now: () => (this.#now += 3_600_000) },
      findTunnelLack: () => Promise.resolve(null),
      host: this.host(node),
      tunnels: { apply: () => Promise.resolve(), report: () => tunnelReport, close: () => Promise.resolve() },
      environment,
      onChange: () => undefined,
    });
  }

  removeNetwork = (node: NodeName): Promise<void> => removeNetwork(join(this.folder, node), this.host(node));

  async joinRouters(range: string): Promise<void> {
    await this.router("n1").ip([`link add wg0 type veth peer name wg0 netns ${this.#routerName("n2")}`]);
    for (const node of ["n1", "n2"] as const)
      await this.router(node).ip(["link set wg0 address 02:00:00:00:00:01 arp off up", `route add ${range} dev wg0`]);
  }

  async serve(place: Programs, ports: readonly (number | `6:${number}` | `${number}@${string}`)[]): Promise<void> {
    await once(this.#start(place, ["serve", ...ports.map(String)]).stdout, "data");
  }

  /** Resolves when the connection stands. The process ends when the connection does. */
  async hold(place: Programs, host: string, port: number): Promise<ChildProcessWithoutNullStreams> {
    const child = this.#start(place, ["hold", host, String(port)]);
    await once(child.stdout, "data");
    return child;
  }

  /** By target, such as "tcp:192.0.2.2:80": the caller's address as the callee saw it, "refused" or "silent". */
  async call(place: Programs, targets: readonly string[], source = "0.0.0.0"): Promise<Record<string, string>> {
    const outcomes = JSON.parse(await place.run([process.execPath, main, "call", source, ...targets])) as readonly string[];
    return Object.fromEntries(targets.map((target, index) => [target, outcomes[index] ?? ""]));
  }

  close(): void {
    for (const child of this.#children) child.kill("SIGKILL");
    rmSync(this.folder, { recursive: true, force: true });
  }

  #start(place: Programs, words: readonly string[]): ChildProcessWithoutNullStreams {
    const [program = "", ...rest] = [...place.prefix, process.execPath, main, ...words];
    const child = spawn(program, rest, { env: toolEnvironment() });
    this.#children.push(child);
    return child;
  }

  #routerName = (node: NodeName): string => routerNamespace(join(this.folder, node));
}
