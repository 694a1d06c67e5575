/** A stranger on the lab's network, which has no route out: it belongs to no cluster, and tries every TCP port of the lab's servers. */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import type { HostsLab } from "@aether/cloud/internal/testing/hosts/lab";
import { servers, type Server } from "./servers.ts";

/** The open ports of each server, by its name. */
export type OpenPorts = Readonly<Record<string, readonly number[]>>;

// A firewall that drops gives nmap no answers to pace itself by, so the rate is fixed.
const scanOptions = "-sS -n -Pn --min-rate 40000 --max-retries 0 --max-rtt-timeout 200ms".split(" ");

/**
 * On a busy computer nmap overlooks answers, and an open database could pass for closed. So nmap only asks, and the stranger's kernel notes
 * each port that accepts.
 */
const recorder = `table inet stranger
delete table inet stranger
table inet stranger {
  set accepted { type ipv4_addr . inet_service; flags dynamic; size 65535; }
  set accepted6 { type ipv6_addr . inet_service; flags dynamic; size 65535; }
  chain answers {
    type filter hook prerouting priority raw;
    tcp flags & (syn | ack) == syn | ack add @accepted { ip saddr . tcp sport }
    tcp flags & (syn | ack) == syn | ack add @accepted6 { ip6 saddr . tcp sport }
  }
}`;

export class Stranger {
  readonly #network: string;

  private constructor(network: string) {
    this.#network = network;
  }

  /** It is in the servers' own subnet, as another customer of their provider can be. */
  static async arrive(lab: HostsLab): Promise<Stranger> {
    return new Stranger(await lab.connectOutsider("stranger", 66));
  }

  /** `ports`: as nmap takes them. */
  async scan(ports = "1-65535", family: "IPv4" | "IPv6" = "IPv4"): Promise<OpenPorts> {
    const options = [...scanOptions, "-p", ports, ...(family === "IPv6" ? ["-6"] : [])];
    const addressOf = (server: Server): string => (family === "IPv6" ? server.ipv6Address : server.address);
    await this.#run("nft", recorder);
    await Promise.all(servers.map((server) => this.#run("nmap", ...options, addressOf(server))));
    const accepted = await this.#run("nft", "--numeric", "list table inet stranger");
    return Object.fromEntries(servers.map((server) => [server.name, parsePorts(accepted, addressOf(server))]));
  }

  async #run(...words: readonly string[]): Promise<string> {
    const { stdout } = await promisify(execFile)("nsenter", [`--net=${this.#network}`, ...words], { timeout: 240_000 });
    return stdout;
  }
}

/** From the set's elements, such as "192.0.2.11 . 22". */
function parsePorts(elements: string, address: string): readonly number[] {
  const own = [...elements.matchAll(/([\da-f:.]+) \. (\d+)/g)].filter(([, source]) => source === address);
  return own.map(([, , port]) => Number(port)).toSorted((a, b) => a - b);
}
