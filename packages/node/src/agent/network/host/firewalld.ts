/**
 * Opens firewalld for the tunnels' port, and trusts the link to the router, which has its own rules. Each entry goes into the running and
 * the permanent configuration, so the agent never reloads firewalld, and a reload changes nothing.
 */
import { existsSync } from "node:fs";
import { mkdir, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { firewalldFile } from "../../folder.ts";
import { hostInterface } from "../../host-interface.ts";
import { ifNotInstalled } from "../../workloads/runtime/tool.ts";
import type { Programs } from "../programs.ts";

interface Zone {
  readonly name: string;
  readonly isActive: boolean;
  readonly hasRouter: boolean;
  readonly ownRules: readonly string[];
}

/** The priority tells the agent's rule from a port that the operator has opened. The operator's rules come first. */
const ruleOf = (port: number | string): string => `rule priority="112" port port="${port}" protocol="udp" accept`;
const ownRulePattern = new RegExp(ruleOf(String.raw`\d+`), "g");
const routerZone = "trusted";
const running = ["firewall-cmd"];
const permanent = ["firewall-cmd", "--permanent"];
const offline = ["firewall-offline-cmd"];

export class Firewalld {
  readonly #host: Programs;
  readonly #marker: string;
  /** The port and firewalld's table at the last check. */
  #checked: string | undefined;

  constructor(dataDir: string, host: Programs) {
    this.#host = host;
    this.#marker = join(dataDir, firewalldFile);
  }

  /** It can be repeated. `firewall-cmd` is slow, so it runs only at first, and when firewalld has made its table anew. */
  async open(port: number): Promise<void> {
    const table = await this.#findTable();
    const state = `${port} ${table}`;
    if (state === this.#checked) return;
    if (await this.#isRunning()) await this.#addEntries(port);
    // It has a table, and is still starting.
    else if (table !== undefined) return;
    this.#checked = state;
  }

  /** Removes what this data folder's agent has added, also while firewalld is stopped. */
  async close(): Promise<void> {
    if (!existsSync(this.#marker)) return;
    for (const command of (await this.#isRunning()) ? [running, permanent] : [offline]) {
      const zones = await this.#listZones(command).catch(ifNotInstalled);
      for (const { name, ownRules, hasRouter } of zones ?? []) {
        for (const rule of ownRules) await this.#change(command, name, `--remove-rich-rule=${rule}`);
        if (hasRouter) await this.#change(command, name, `--remove-interface=${hostInterface}`);
      }
    }
    await rm(this.#marker);
  }

  /** A peer's packets arrive in the zone of their source, else in that of their interface, else in the default one. */
  async #addEntries(port: number): Promise<void> {
    await mkdir(dirname(this.#marker), { recursive: true });
    await writeFile(this.#marker, "", { flush: true });
    const defaultZone = await this.#host.run([...running, "--get-default-zone"]);
    const inUse = new Set([defaultZone]);
    const wanted = ruleOf(port);
    for (const command of [running, permanent]) {
      for (const { name, isActive, hasRouter, ownRules } of await this.#listZones(command)) {
        if (isActive) inUse.add(name);
        for (const rule of ownRules) if (rule !== wanted) await this.#change(command, name, `--remove-rich-rule=${rule}`);
        if (name === routerZone) {
          if (!hasRouter) await this.#change(command, name, `--change-interface=${hostInterface}`);
        } else if (inUse.has(name) && !ownRules.includes(wanted)) await this.#change(command, name, `--add-rich-rule=${wanted}`);
      }
    }
  }

  /** Each zone is a line with its name and marks, and indented lines with its settings. */
  async #listZones(command: readonly string[]): Promise<readonly Zone[]> {
    const listing = await this.#host.run([...command, "--list-all-zones"]);
    return listing.split(/\n(?=\S)/).map((text) => ({
      name: /^\S*/.exec(text)?.[0] ?? "",
      isActive: /^\S+ \(.*active/.test(text),
      hasRouter: /^ +interfaces:(.*)/m.exec(text)?.[1]?.split(" ").includes(hostInterface) === true,
      ownRules: text.match(ownRulePattern) ?? [],
    }));
  }

  /** The handle of firewalld's table, which is another after each start and reload. */
  async #findTable(): Promise<number | undefined> {
    const { nftables } = JSON.parse(await this.#host.run(["nft", "--json", "list", "tables", "inet"])) as {
      readonly nftables: readonly { readonly table?: { readonly name: string; readonly handle: number } }[];
    };
    return nftables.find(({ table }) => table?.name === "firewalld")?.table?.handle;
  }

  async #isRunning(): Promise<boolean> {
    return (await this.#host.run([...running, "--state"]).catch(() => "")) === "running";
  }

  #change(command: readonly string[], zone: string, option: string): Promise<string> {
    return this.#host.run([...command, `--zone=${zone}`, option]);
  }
}
