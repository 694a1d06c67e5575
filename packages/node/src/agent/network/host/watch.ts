/**
 * Tells when the host's side needs a repair, which takes many processes. A firewall's reload, a network manager's restart and a new
 * interface show in files of /proc and in one listing of iptables. Any other loss is mended by the repair of each minute.
 */
import type { Programs } from "../programs.ts";
import { hostInterface } from "../../host-interface.ts";
import { hasIptablesRules } from "./firewall.ts";

const checksPerRepair = 12;

export class HostWatch {
  readonly #host: Programs;
  #checks = 0;
  #mayHaveIptables = true;
  /** The switch `ip_forward` and the routes, at the last check. */
  #routing = "";

  constructor(host: Programs) {
    this.#host = host;
  }

  /** Makes the next check a repair. Call it when a table was deleted: a firewall that has flushed one has flushed all. */
  doubt(): void {
    this.#routing = "";
  }

  /** Call it every few seconds. `forwarding`: the interfaces on which the agent has turned that on. */
  async isRepairDue(forwarding: readonly string[]): Promise<boolean> {
    const before = this.#routing;
    this.#routing = `${await this.#host.read("/proc/sys/net/ipv4/ip_forward")} ${await this.#host.read("/proc/self/net/route")}`;
    if (++this.#checks % checksPerRepair === 0) {
      this.#mayHaveIptables = true;
      return true;
    }
    if (this.#routing !== before || !this.#routing.includes(`\n${hostInterface}\t`)) return true;
    for (const name of [hostInterface, ...forwarding])
      if ((await this.#host.read(`/proc/sys/net/ipv4/conf/${name}/forwarding`)) !== "1") return true;
    const hasRules = this.#mayHaveIptables ? await hasIptablesRules(this.#host) : undefined;
    this.#mayHaveIptables = hasRules !== undefined;
    return hasRules === false;
  }
}
