/** Runs `ip`, `nft` and other programs in the host's network namespace, or in a named one. */
import { readFile } from "node:fs/promises";
import { runTool } from "../workloads/runtime/tool.ts";

const timeoutMs = 20_000;
/** firewalld's commands load Python and D-Bus at each call, which takes many seconds on a busy, small host. */
const firewalldTimeoutMs = 90_000;
/** A router has many routes. */
const maxBuffer = 2 ** 26;

export const namespacePath = (name: string): string => `/run/netns/${name}`;

export class Programs {
  /** The words that stand before each program. */
  readonly prefix: readonly string[];

  constructor(prefix: readonly string[] = []) {
    this.prefix = prefix;
  }

  /** Unlike `ip netns exec`, `nsenter` makes no mount namespace, which takes long on a host with many mounts. */
  inNamespace(name: string): Programs {
    return new Programs([...this.prefix, "nsenter", `--net=${namespacePath(name)}`]);
  }

  run(words: readonly string[], input?: string): Promise<string> {
    const [program = "", ...rest] = [...this.prefix, ...words];
    const timeout = words[0]?.startsWith("firewall-") === true ? firewalldTimeoutMs : timeoutMs;
    return runTool(program, rest, { timeout, maxBuffer, ...(input !== undefined && { input }) });
  }

  /** Runs the commands of `ip` in one process, up to the first that fails. */
  async ip(commands: readonly string[]): Promise<void> {
    if (commands.length > 0) await this.run(["ip", "-batch", "-"], `${commands.join("\n")}\n`);
  }

  async list<Item>(...words: readonly string[]): Promise<readonly Item[]> {
    return JSON.parse((await this.run(["ip", "-json", ...words])) || "[]") as readonly Item[];
  }

  /** The IPv4 addresses of one interface, or of all. */
  async listAddresses(device?: string): Promise<readonly string[]> {
    const filter = device === undefined ? [] : ["dev", device];
    const links = await this.list<{ readonly addr_info?: readonly { readonly local: string }[] }>(
      "-4",
      "address",
      "show",
      ...filter,
    );
    return links.flatMap(({ addr_info: addresses = [] }) => addresses.map(({ local }) => local));
  }

  /** The trimmed text of a file in /proc, or "". It takes no process in the agent's own namespace. */
  async read(path: string): Promise<string> {
    const reading = this.prefix.length === 0 ? readFile(path, "utf8") : this.run(["cat", path]);
    return (await reading.catch(() => "")).trim();
  }

  /** Sets values below /proc/sys/net, such as "ipv4/ip_forward". Minimal hosts lack the program sysctl. */
  async setNet(values: Readonly<Record<string, number>>): Promise<void> {
    const script = Object.entries(values).map(([path, value]) => `echo ${value} >/proc/sys/net/${path}`);
    await this.run(["sh", "-ec", script.join("\n")]);
  }
}
