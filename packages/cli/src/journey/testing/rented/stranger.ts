/** A stranger on the lab's network, which has no route out: it belongs to no cluster, and tries every TCP port of the lab's servers. */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import type { HostsLab } from "@aether/cloud/internal/testing/hosts/lab";
import { servers, type Server } from "./servers.ts";

/** The open ports of each server, by its name. */
export type OpenPorts = Readonly<Record<string, readonly number[]>>;

const addressKeys = { "-4": "address", "-6": "ipv6Address" } as const satisfies Record<string, keyof Server>;
type Family = keyof typeof addressKeys;

// A firewall that drops gives nmap no answers to pace itself by, so the rate is fixed. Each silent port is tried twice.
const scanOptions = "-sS -p 1-65535 -n -Pn --min-rate 40000 --max-retries 1 --max-rtt-timeout 200ms -oG -".split(" ");

export class Stranger {
  readonly #network: string;

  private constructor(network: string) {
    this.#network = network;
  }

  /** It is in the servers' own subnet, as another customer of their provider can be. */
  static async arrive(lab: HostsLab): Promise<Stranger> {
    return new Stranger(await lab.connectOutsider("stranger", 66));
  }

  async scan(family: Family = "-4"): Promise<OpenPorts> {
    const scans = servers.map(
      async (server) => [server.name, await this.#scanAddress(family, server[addressKeys[family]])] as const,
    );
    return Object.fromEntries(await Promise.all(scans));
  }

  async #scanAddress(family: Family, address: string): Promise<readonly number[]> {
    const words = [`--net=${this.#network}`, "nmap", family, ...scanOptions, address];
    const { stdout } = await promisify(execFile)("nsenter", words, { timeout: 180_000 });
    // nmap's grepable output has "Ports: 22/open/tcp//ssh///, 443/closed/tcp//https///".
    return [...stdout.matchAll(/(\d+)\/open\/tcp/g)].map(([, port]) => Number(port));
  }
}
