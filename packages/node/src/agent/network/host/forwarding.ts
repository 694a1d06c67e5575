/**
 * Lets the host forward to and from its router, without making it a router between its other interfaces.
 *
 * The switch `ip_forward` is left to others. While it is off, the agent turns forwarding on for each interface by itself, and the host's table
 * drops what that would newly let pass. So the agent notices an engine or an operator that turns the switch on later, and then steps back.
 * IPv6 is not touched, since a host that forwards it ignores router advertisements.
 */
import type { ProxyFolder } from "../../helper-process/proxy-folder.ts";
import { hostInterface } from "../../host-interface.ts";
import type { Programs } from "../programs.ts";

/** Nothing that arrives on one of `from` was meant to be forwarded to one of `to`. An engine's new bridge is in neither, so it works at once. */
export interface ForwardingGuard {
  readonly from: readonly string[];
  readonly to: readonly string[];
}

/** The interfaces on which the agent has turned forwarding on. It is in the run folder, and so goes with a boot, as the settings do. */
const recordFile = "forwarding.json";
/** The names get into rules and paths. */
const plainName = /^[\w.@+-]+$/;
const noGuard: ForwardingGuard = { from: [], to: [] };

export class HostForwarding {
  /** As of the last `survey`. */
  guard = noGuard;
  readonly #host: Programs;
  readonly #folder: ProxyFolder;
  #toEnable: readonly string[] = [];

  constructor(host: Programs, folder: ProxyFolder) {
    this.#host = host;
    this.#folder = folder;
  }

  /** Reads the host's interfaces. Load the `guard` that it leaves before calling `enable`. */
  async survey(): Promise<void> {
    const settings = await this.#readSettings();
    const recorded = this.#readRecord();
    // The kernel passes the switch on to each interface, so what the agent has set is the other program's by now.
    const others = settings.get("all") === true ? [] : await this.#listAddressed();
    const from = others.filter((name) => settings.get(name) === false || recorded.includes(name));
    if (from.join() !== recorded.join()) this.#folder.write(recordFile, JSON.stringify(from));
    this.guard = { from, to: others };
    this.#toEnable = [...from, hostInterface].filter((name) => settings.get(name) !== true);
  }

  async enable(): Promise<void> {
    await this.#set(this.#toEnable, 1);
  }

  /** Call it while the guard is still loaded. */
  async restore(): Promise<void> {
    const settings = await this.#readSettings();
    const own = settings.get("all") === true ? [] : this.#readRecord().filter((name) => settings.has(name));
    await this.#set(own, 0);
  }

  /** Whether each interface forwards IPv4. "all" is the switch. */
  async #readSettings(): Promise<ReadonlyMap<string, boolean>> {
    const listed = await this.#host.list<{ readonly interface: string; readonly forwarding: boolean }>("-4", "netconf");
    return new Map(listed.map((settings) => [settings.interface, settings.forwarding]));
  }

  /** Taps and the ports of bridges come and go, and have no address. */
  async #listAddressed(): Promise<readonly string[]> {
    const listed = await this.#host.list<{ readonly ifname?: string }>("-4", "address", "show");
    return listed
      .map(({ ifname = "" }) => ifname)
      .filter((name) => plainName.test(name) && name !== "lo" && name !== hostInterface);
  }

  #readRecord(): readonly string[] {
    return JSON.parse(this.#folder.read(recordFile) || "[]") as readonly string[];
  }

  async #set(names: readonly string[], value: 0 | 1): Promise<void> {
    if (names.length > 0)
      await this.#host.setNet(Object.fromEntries(names.map((name) => [`ipv4/conf/${name}/forwarding`, value])));
  }
}
