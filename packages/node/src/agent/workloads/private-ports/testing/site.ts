/**
 * Hosts in network namespaces of a test's own, with no route out. `node`, `peer` and `stranger` share a LAN. The node has two containers
 * in networks of their own, and publishes their ports as podman and Docker do.
 */
import { spawn, spawnSync, type ChildProcessWithoutNullStreams } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { runTool, toolEnvironment } from "../../runtime/tool.ts";

const names = ["lan", "node", "peer", "stranger", "container", "tenantContainer"] as const;
export type HostName = (typeof names)[number];

const main = join(import.meta.dirname, "host-main.ts");
const trial = "ip link add name br0 type bridge && nft 'add table t; add chain t c { type nat hook output priority 0; }'";
export const canMakeSite =
  process.getuid?.() === 0 && spawnSync("unshare", ["--net", "sh", "-c", trial], { env: toolEnvironment() }).status === 0;

/** The last part of each host's addresses, in 192.0.2.0/24, 2001:db8::/64 and fe80::/64. */
const lanHosts = [
  ["node", 2],
  ["peer", 3],
  ["stranger", 9],
] as const;

/** The node's ports 25432 and 8080 lead to `container`, and 26000 to `tenantContainer`. */
export const engineRules = `table ip engine {
  chain published {
    fib daddr type local meta l4proto { tcp, udp } th dport { 25432, 8080 } dnat to 10.89.0.2:5432
    fib daddr type local meta l4proto { tcp, udp } th dport 26000 dnat to 10.89.1.2:5432
  }
  chain prerouting { type nat hook prerouting priority -100; jump published; }
  chain output { type nat hook output priority -100; jump published; }
  chain postrouting { type nat hook postrouting priority 100; ip saddr 10.89.0.0/16 masquerade; }
}`;

export class Site {
  readonly #holders = new Map<HostName, ChildProcessWithoutNullStreams>();
  readonly #children: ChildProcessWithoutNullStreams[] = [];

  async open(): Promise<void> {
    for (const name of names) {
      // Each ends with its input, so also when the test's process dies.
      const holder = spawn("unshare", ["--net", "sh", "-c", "ip link set lo up; echo; exec cat"], { env: toolEnvironment() });
      this.#holders.set(name, holder);
      await once(holder.stdout, "data");
    }
    await this.run("lan", "ip link add name br0 up type bridge mcast_snooping 0");
    for (const [name, last] of lanHosts) {
      await this.run("lan", `ip link add name to-${name} up master br0 type veth peer name eth0 netns ${this.#pidOf(name)}`);
      await this.run(name, `ip link set eth0 up; ip address add 192.0.2.${last}/24 dev eth0`);
      await this.run(name, `ip address add 2001:db8::${last}/64 dev eth0 nodad; ip address add fe80::${last}/64 dev eth0 nodad`);
    }
    for (const [index, name] of (["container", "tenantContainer"] as const).entries()) {
      await this.run("node", `ip link add name podman${index} up type veth peer name eth0 netns ${this.#pidOf(name)}`);
      await this.run("node", `ip address add 10.89.${index}.1/24 dev podman${index}`);
      await this.run(name, `ip link set eth0 up; ip address add 10.89.${index}.2/24 dev eth0`);
      await this.run(name, `ip route add default via 10.89.${index}.1`);
    }
    await this.run("node", "echo 1 >/proc/sys/net/ipv4/ip_forward");
    await this.nft(engineRules);
  }

  run = (name: HostName, script: string): Promise<string> => runTool("nsenter", [this.#enter(name), "sh", "-ec", script]);

  /** On the node. */
  nft = (...words: readonly string[]): Promise<string> => runTool("nsenter", [this.#enter("node"), "nft", ...words]);

  nftCommand = (): readonly string[] => ["nsenter", this.#enter("node"), "nft"];

  /** Starts a program that ends with the site. */
  start(name: HostName, words: readonly string[]): ChildProcessWithoutNullStreams {
    const child = spawn("nsenter", [this.#enter(name), ...words]);
    this.#children.push(child);
    return child;
  }

  async serve(name: HostName, ports: readonly number[]): Promise<void> {
    await once(this.start(name, [process.execPath, main, "serve", ...ports.map(String)]).stdout, "data");
  }

  /** The targets, such as "tcp:192.0.2.2:80", that answer this host. `gid` is that of the calling process. */
  reached = (name: HostName, targets: readonly string[], gid = 0): Promise<readonly string[]> =>
    this.#ask(name, gid, ["try", ...targets]);

  /** The command that prints what `reached` resolves with. */
  tryCommand = (name: HostName, targets: readonly string[]): readonly string[] => [
    "nsenter",
    this.#enter(name),
    process.execPath,
    main,
    "try",
    ...targets,
  ];

  sourcesTowards = (hosts: readonly string[]): Promise<readonly string[]> => this.#ask("node", 0, ["sources", ...hosts]);

  close(): void {
    for (const child of [...this.#children, ...this.#holders.values()]) child.kill("SIGKILL");
  }

  async #ask(name: HostName, gid: number, words: readonly string[]): Promise<readonly string[]> {
    const command = ["setpriv", `--regid=${gid}`, "--keep-groups", process.execPath, main, ...words];
    return JSON.parse(await runTool("nsenter", [this.#enter(name), ...command])) as readonly string[];
  }

  #pidOf = (name: HostName): number | undefined => this.#holders.get(name)?.pid;
  #enter = (name: HostName): string => `--net=/proc/${this.#pidOf(name)}/ns/net`;
}
