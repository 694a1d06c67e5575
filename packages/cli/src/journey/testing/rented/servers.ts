/** Rented servers in the hosts lab, and their operator: public addresses, ufw with default deny, and a container engine on each. */
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect } from "vitest";
import type { ContainerEngine } from "@aether/cloud/internal/testing/hosts/container-hosts";
import { HostsLab, labObstacle } from "@aether/cloud/internal/testing/hosts/lab";
import type { LabMachine } from "@aether/cloud/internal/testing/hosts/lab-network";
import { offerPackages } from "@aether/cloud/internal/testing/hosts/package-source";
import { operatorIn } from "../../../testing/hosts-operator.ts";
import type { Operator } from "../../../testing/operator.ts";
import { keepForInspection } from "../keep-lab.ts";
import { buildNotesProject, notesObstacle } from "../notes-project.ts";

export interface Server {
  readonly name: string;
  readonly engine: ContainerEngine;
  readonly address: string;
  readonly ipv6Address: string;
}

const engines = { alpha: "podman", beta: "docker", gamma: "podman", delta: "podman" } as const;

/** The first three get the nodes n1 to n3. The last one is spare. */
export const servers: readonly Server[] = Object.entries(engines).map(([name, engine], at) => ({
  name,
  engine,
  address: `192.0.2.${11 + at}`,
  ipv6Address: `2001:db8::${11 + at}`,
}));

/** A machine behind a router with NAT, which has this address and forwards only ssh. It is in no list of `servers`. */
export const homeServer = {
  name: "home",
  engine: "podman",
  network: "nat",
  address: "192.0.2.15",
  entry: '[[hosts]]\nname = "home"\naddress = "192.0.2.15"\nlogin = "ssh://admin@192.0.2.15:2222"\n',
} as const;

/** The port that the project's service `web` publishes. */
export const publishedPort = 8000;

export { keptSecondsMax } from "../keep-lab.ts";

/** Why the test cannot run on this computer, or null. */
export const rentedObstacle = (): string | null => notesObstacle("nmap") ?? labObstacle();

/** The manual's own rules for ufw. Those for a cluster without the private network get these servers' addresses. */
export function readFirewallScript(hasPrivateNetwork: boolean): string {
  const page = hasPrivateNetwork ? "docs/handbook/servers.md" : "docs/guides/cluster/hosts.md";
  const guide = readFileSync(join(import.meta.dirname, "../../../../../..", page), "utf8");
  const block = hasPrivateNetwork ? /^```sh\n(ufw default[^`]*)```$/m : /^```sh\nnodes=.*\n([^`]*)```$/m;
  const [, rules] = block.exec(guide) ?? [];
  if (rules === undefined) throw new Error(`${page} has no rules for ufw`);
  return `set -e\nnodes="${servers.map(({ address }) => address).join(" ")}"\n${rules}`;
}

/** The command of the README's "Three servers, a Compose file and a domain" that begins with these words, without `aether` and its comment. */
export function readReadmeCommand(beginning: string): string {
  const readme = readFileSync(join(import.meta.dirname, "../../../../../../README.md"), "utf8");
  const [, block = ""] = /^## Three servers.*?^```sh\n(.*?)\n```/ms.exec(readme) ?? [];
  const lines = block.split("\n").map((line) => line.replace(/ +#.*/, ""));
  const line = lines.find((each) => each.startsWith(`aether ${beginning}`));
  if (lines.length !== 3 || line === undefined) throw new Error(`the README has not three commands with aether ${beginning}`);
  return line.slice("aether ".length);
}

export class RentedServers {
  readonly lab: HostsLab;
  readonly operator: Operator;

  constructor(lab: HostsLab) {
    this.lab = lab;
    this.operator = operatorIn(lab, "rented", 3, []);
    // The cluster file is to be the one that `aether cluster init` writes.
    rmSync(this.operator.file);
  }

  /**
   * Resolves when the servers take logins behind their firewalls, and the project's image is built. With the private network, the
   * firewalls open one port between the servers, and {@link homeServer} is there too.
   */
  static async rent({ hasPrivateNetwork } = { hasPrivateNetwork: true }): Promise<RentedServers> {
    const rented = await RentedServers.rentBare(hasPrivateNetwork ? [...servers, homeServer] : servers);
    try {
      await Promise.all([buildNotesProject(dirname(rented.composeFile)), rented.onEach(readFirewallScript(hasPrivateNetwork))]);
      return rented;
    } catch (error) {
      await rented.close();
      throw error;
    }
  }

  /** Other machines than {@link servers}, without firewalls and without the project `notes`. */
  static async rentBare(machines: readonly LabMachine[], root?: string): Promise<RentedServers> {
    const rented = new RentedServers(
      await (root === undefined ? HostsLab.open(machines) : HostsLab.openWithRoot(root, machines)),
    );
    const names = machines.map(({ name }) => name);
    try {
      await offerPackages(rented.lab, names);
      return rented;
    } catch (error) {
      await rented.close();
      throw error;
    }
  }

  /** In a copy of the project's folder, which steps may edit. */
  get composeFile(): string {
    return join(this.operator.folder, "notes", "compose.yaml");
  }

  /** Resolves with all that it has printed. */
  async aether(line: string, code = 0, folder?: string): Promise<string> {
    const { stdout, stderr, ...ended } = await this.operator.begin(line.split(" "), {}, folder).ended;
    expect(ended.code, `aether ${line}\n${stdout}${stderr}`).toBe(code);
    return stdout + stderr;
  }

  /** Types a command of the README word for word, in the folder of the file that the command writes or reads. */
  typeFromReadme(beginning: string, file: string): Promise<string> {
    return this.aether(readReadmeCommand(beginning), 0, dirname(file));
  }

  /** On the operator's computer. Returns its path. */
  writeFile(name: string, text: string): string {
    const path = join(this.operator.folder, name);
    writeFileSync(path, text);
    return path;
  }

  /** Changes the project's own Compose file. */
  editCompose(before: string, after: string): void {
    const text = readFileSync(this.composeFile, "utf8");
    expect(text).toContain(before);
    writeFileSync(this.composeFile, text.replace(before, after));
  }

  /** Where the workload's first instance listens, as HOST:PORT. */
  async findAddressOf(workload: string): Promise<string> {
    const { workloads } = await this.operator.json<{ workloads: { name: string; address: string }[] }>("workload", "list");
    return workloads.find(({ name }) => name === workload)?.address ?? "";
  }

  /** Writes a copy of the Compose file in which the database has other keys of `x-aether` in place of its image. Returns its path. */
  writeComposeWithDatabase(keys: readonly string[]): string {
    const text = readFileSync(this.composeFile, "utf8").replace("image: ./notes.tar", keys.join("\n      "));
    return this.writeFile("notes/changed.compose.yaml", text);
  }

  /** Runs a script as root on every server. */
  onEach(script: string): Promise<readonly string[]> {
    return Promise.all(servers.map(({ name }) => this.lab.on(name, script)));
  }

  /** What helps to understand a failed step. */
  async describe(): Promise<string> {
    const commands = [
      "health",
      "network",
      "workload list",
      "volume list",
      "workload show db",
      "workload show cache",
      "workload show web",
    ];
    const answers = await Promise.all(commands.map((line) => this.operator.run(...line.split(" "))));
    const journals = await this.onEach("hostname; journalctl --no-pager --lines 15 --unit aetherd-agent --unit docker");
    return [...answers.map(({ stdout, stderr }) => stdout + stderr), ...journals].join("\n");
  }

  keepForInspection(): Promise<void> {
    return keepForInspection(this.lab, this.operator);
  }

  async close(): Promise<void> {
    await this.lab.close();
    await this.operator.dispose();
  }
}
