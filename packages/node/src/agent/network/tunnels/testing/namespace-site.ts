/**
 * Nodes with real tunnels on one LAN, each with a host and a router, and some behind a NAT of their own. All of it is in network,
 * mount and PID namespaces that end with the test's process, and has no route out.
 */
import { spawn, spawnSync, type ChildProcessWithoutNullStreams } from "node:child_process";
import { once } from "node:events";
import { extname, join } from "node:path";
import { createInterface } from "node:readline";
import type { ReservedAddresses } from "@aether/core/internal/network/addressing/blocks";
import type { NetworkNodeView } from "@aether/core/internal/network/protocol/view-key";
import { runTool, toolEnvironment } from "../../../workloads/runtime/tool.ts";
import type { TunnelReport } from "../../ports.ts";
import { Members, range } from "./members.ts";
import type { Requests } from "./node-main.ts";

const env = toolEnvironment();
const isolation = ["--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"];
const trial = "wg --version && wireguard-go --version && tcpdump --version && ip tuntap add mode tun && nft add table t";
export const canMakeSite =
  process.getuid?.() === 0 && spawnSync("unshare", [...isolation, "sh", "-c", trial], { env }).status === 0;

type Message = { id?: number; result?: unknown; failure?: string; report?: TunnelReport; warning?: object };

export class SiteNode {
  report: TunnelReport | undefined;
  readonly warnings: object[] = [];
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #waiting: ((message: Message) => void)[] = [];

  constructor(child: ChildProcessWithoutNullStreams, onReport: (report: TunnelReport) => void) {
    this.#child = child;
    child.stderr.pipe(process.stderr);
    child.stdin.on("error", () => undefined);
    createInterface(child.stdout).on("line", (line) => {
      const message = JSON.parse(line) as Message;
      if (message.id !== undefined) this.#waiting[message.id]?.(message);
      if (message.warning !== undefined) this.warnings.push(message.warning);
      if (message.report !== undefined) onReport((this.report = message.report));
    });
  }

  async ask<R extends keyof Requests>(request: R, ...values: Parameters<Requests[R]>): Promise<Awaited<ReturnType<Requests[R]>>> {
    this.#child.stdin.write(`${JSON.stringify({ id: this.#waiting.length, request, values })}\n`);
    const { result, failure } = await new Promise<Message>((resolve) => this.#waiting.push(resolve));
    if (failure !== undefined) throw new Error(failure);
    return result as Awaited<ReturnType<Requests[R]>>;
  }
}

export class NamespaceSite {
  readonly members = new Members();
  readonly #nodes = new Map<string, SiteNode>();
  readonly #holder: ChildProcessWithoutNullStreams;
  readonly #routers: "bare" | "real";

  /** A bare router has no rules. */
  constructor(routers: "bare" | "real" = "bare") {
    this.#routers = routers;
    const mounts = "mount -t tmpfs none /run && mount -t tmpfs none /sys/fs/cgroup";
    // The shell stays, because the first process of a PID namespace must collect those that have ended.
    const script = `${mounts} && ip link add name lan up type bridge mcast_snooping 0 && echo && cat; exit`;
    this.#holder = spawn("unshare", [...isolation, "sh", "-c", script], { env });
  }

  async open(): Promise<void> {
    await once(this.#holder.stdout, "data");
  }

  /** Puts an empty network namespace of this name on the LAN. */
  async addHost(name: string, address: string): Promise<void> {
    const prefix = address.includes(":") ? "/64 nodad" : "/24";
    await this.run(`ip netns add ${name}; ip link add name to-${name} up master lan type veth peer name eth0 netns ${name}
      ip -n ${name} link set lo up; ip -n ${name} link set eth0 up; ip -n ${name} address add dev eth0 ${address}${prefix}`);
  }

  /** Node N is seen at 192.0.2.N, or with "ipv6" at 2001:db8::N alone. */
  async add(name: string, roles: Partial<NetworkNodeView>, uplink?: "nat" | "ipv6"): Promise<SiteNode> {
    this.members.add(name, roles);
    const number = this.#nodes.size + 1;
    const seenFrom = uplink === "ipv6" ? `2001:db8::${number}` : `192.0.2.${number}`;
    const addresses = this.members.addressesOf(name);
    await this.addHost(`${uplink === "nat" ? "nat" : "host"}-${name}`, seenFrom);
    if (uplink === "nat") await this.run(natScript(name));
    if (this.#routers === "bare") await this.run(bareRouterScript(name, addresses));
    // In a guest both files are bundles.
    const main = join(import.meta.dirname, `node-main${extname(import.meta.filename)}`);
    const words = [name, uplink === "nat" ? "192.168.0.2" : seenFrom, seenFrom, addresses.entrance, this.#routers];
    const child = this.start(`host-${name}`, [process.execPath, main, ...words]);
    const node = new SiteNode(child, (report) => this.members.record(name, report) && this.sendViews());
    this.#nodes.set(name, node);
    await this.#sendView(name, node);
    return node;
  }

  sendViews(): void {
    for (const [name, node] of this.#nodes) if (this.members.views.has(name)) this.#sendView(name, node).catch(() => undefined);
  }

  run = (script: string): Promise<string> => runTool("nsenter", [...this.#enter(), "sh", "-ec", script]);

  /** Starts a program that ends with the site. */
  start(namespace: string, words: readonly string[]): ChildProcessWithoutNullStreams {
    return spawn("nsenter", [...this.#enter(), "nsenter", `--net=/run/netns/${namespace}`, ...words], { env });
  }

  close(): void {
    this.#holder.kill("SIGKILL");
  }

  #sendView(name: string, node: SiteNode): Promise<unknown> {
    return this.#routers === "bare" ? node.ask("apply", this.members.planOf(name)) : node.ask("obey", this.members.buildView());
  }

  #enter(): readonly string[] {
    const folder = `/proc/${this.#holder.pid}/ns`;
    return [`--net=${folder}/net`, `--mount=${folder}/mnt`, `--pid=${folder}/pid_for_children`];
  }
}

const bareRouterScript = (name: string, { tunnels, agent, direct, entrance }: ReservedAddresses): string => `
  ip netns add router-${name}; ip -n router-${name} link set lo up
  ip -n host-${name} link add aether0 up mtu 1280 type veth peer name uplink netns router-${name}
  ip -n router-${name} link set uplink up
  for address in ${tunnels.join(" ")}; do ip -n router-${name} address add $address/32 dev uplink; done
  for address in ${agent} ${direct} ${entrance}; do
    ip -n host-${name} address add $address/32 dev aether0; ip -n router-${name} route add $address/32 dev uplink
  done
  ip -n host-${name} route add ${range} via ${tunnels[0]} dev aether0 onlink
  ip -n router-${name} route add unreachable ${range} metric 1000
  ip netns exec router-${name} sh -ec 'cd /proc/sys/net/ipv4; echo 1 >ip_forward; echo 0 | tee conf/*/rp_filter'`;

/** Its ports are random, so that two nodes behind such NATs cannot meet. */
const natScript = (name: string): string => `
  ip netns add host-${name}; ip -n host-${name} link set lo up
  ip -n nat-${name} link add inside up type veth peer name eth0 netns host-${name}
  ip -n nat-${name} address add 192.168.0.1/24 dev inside
  ip -n host-${name} link set eth0 up; ip -n host-${name} address add 192.168.0.2/24 dev eth0
  ip -n host-${name} route add default via 192.168.0.1
  ip netns exec nat-${name} sh -ec 'echo 1 >/proc/sys/net/ipv4/ip_forward'
  ip netns exec nat-${name} nft 'table ip nat { chain out { type nat hook postrouting priority 100; oifname "eth0" masquerade random; }; }'`;
