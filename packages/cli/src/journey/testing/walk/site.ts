/** Where a walk takes place: a local cluster with processes, or the hosts lab with containers. Both use the file of `aether cluster init`. */
import { execFile, spawnSync } from "node:child_process";
import { randomInt } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { HostsLab } from "@aether/cloud/internal/testing/hosts/lab";
import { offerPackages } from "@aether/cloud/internal/testing/hosts/package-source";
import { operatorIn, renumberHost } from "../../../testing/hosts-operator.ts";
import { Operator } from "../../../testing/operator.ts";
import { postgresPrograms } from "../guestbook.ts";
import { getDirectly, getInNamespace, type Answer, type Request } from "./http.ts";
import { Terminal } from "./terminal.ts";

export interface Site {
  readonly terminal: Terminal;
  /** A folder that all nodes see, for the backups and the git repositories. */
  readonly sharedFolder: { readonly here: string; readonly onNodes: string };
  /** Null for processes. */
  readonly image: string | null;
  /** From the visitor's computer. */
  readonly get: (request: Request) => Promise<Answer>;
  /** Null for a local cluster. */
  readonly hosts: Hosts | null;
  /** The words of `aether git add` for a repository in the shared folder. */
  gitSource(folder: string): string;
  bootstrap(): Promise<void>;
  /** Called once for each new member. */
  prepareEntrance(node: string): Promise<void>;
  /** With all that runs there. */
  killNode(node: string): Promise<void>;
  /** The member's daemon alone. */
  killMember(node: string): Promise<void>;
  /** Gives the node that was killed last its power back. */
  powerOn(): Promise<void>;
  close(): Promise<void>;
}

interface Hosts {
  findAddress(node: string): Promise<string>;
  /** Resolves with the host's new address. */
  renumber(address: string): Promise<string>;
}

export const membersMax = 5;

/** Why no walk can run on this computer, or null. */
export function walkObstacle(): string | null {
  const programs = ["busybox", "curl", "git", "restic", "rsync", "sqlite3", join(postgresPrograms, "initdb")];
  const missing = programs.find((name) => spawnSync("which", [name]).status !== 0);
  if (missing !== undefined) return `it needs ${missing}`;
  // An agent mounts to change the user of PostgreSQL.
  return process.getuid?.() === 0 && spawnSync("unshare", ["--mount", "true"]).status !== 0 ? "it needs namespaces" : null;
}

/** `command`: the `aether.js` of the build. */
export function openLocalSite(command: string): Site {
  const operator = new Operator("walk", "");
  operator.command = command;
  operator.runMs = 120_000;
  const terminal = new Terminal(operator);
  const shared = join(operator.folder, "shared");
  const network = `127.${randomInt(1, 255)}.${randomInt(1, 255)}`;
  const recordKill = (node: string): void =>
    terminal.record(`kill -9 "$(jq .process.pid "$AETHER_HOME/clusters/walk/instances/${node}.json")"`);
  return {
    terminal,
    sharedFolder: { here: shared, onNodes: shared },
    image: null,
    get: getDirectly,
    hosts: null,
    gitSource: (folder) => folder,
    async bootstrap() {
      await terminal.read("cluster init cluster.toml --provider local --name walk");
      await terminal.run({ line: "cluster bootstrap cluster.toml" });
    },
    // While a node is down, another cluster would take its default address, and answer the visitor.
    prepareEntrance: (node) => terminal.run({ line: `ingress open ${node} --address ${network}.${node.slice(1)}` }),
    killNode(node) {
      recordKill(node);
      return operator.killNode(node);
    },
    killMember(node) {
      recordKill(node);
      return operator.killMember(node);
    },
    powerOn: () => Promise.resolve(),
    close: () => terminal.close().then(() => operator.dispose()),
  };
}

export async function openHostsSite(command: string): Promise<Site> {
  const names = ["alpha", "beta", "gamma", "delta", "epsilon"];
  const addresses = names.map((_, index) => `192.0.2.${11 + index}`);
  const hosts = names.map((name) => ({ name, engine: name === "beta" ? "docker" : "podman" }) as const);
  const lab = await HostsLab.open([...hosts, { name: "forge" }]);
  const operator = operatorIn(lab, "walk", 3, []);
  operator.command = command;
  const terminal = new Terminal(operator);
  const outside = await lab.connectOutsider("visitor", 100);
  let killedHost = "";
  let nextAddress = 21;
  const findAddress = async (node: string): Promise<string> => {
    const { nodes } = await terminal.readJson<{ nodes: { name: string; address: string }[] }>("node list");
    const { address } = nodes.find(({ name }) => name === node)!;
    return address.split(":")[0]!;
  };
  const findHost = async (node: string): Promise<string> => names[addresses.indexOf(await findAddress(node))]!;
  return {
    terminal,
    sharedFolder: { here: join(lab.folder, "shared"), onNodes: "/srv/lab" },
    image: "ledger:1",
    get: (request) => getInNamespace(outside, request),
    hosts: {
      findAddress,
      async renumber(from) {
        const index = addresses.indexOf(from);
        const to = `192.0.2.${nextAddress++}`;
        terminal.record(`# give ${names[index]} the address ${to}`);
        await renumberHost({ lab }, names[index]!, from, to);
        addresses[index] = to;
        return to;
      },
    },
    gitSource: (folder) => `ssh://root@forge${folder} --ssh-key @${lab.folder}/key --known-hosts ${lab.sshFiles.knownHosts}`,
    async bootstrap() {
      const script = join(import.meta.dirname, "../../../../../../fixtures/applications/notes/image.sh");
      await promisify(execFile)("sh", [script, join(terminal.folder, "ledger.tar"), "/usr/bin/sqlite3"]);
      await offerPackages(lab, [...names, "forge"]);
      await lab.on("forge", "apt-get -qq update && apt-get -qq install --no-install-recommends git");
      await terminal.read(
        `cluster init cluster.toml --name walk ${addresses.map((address) => `--host admin@${address}`).join(" ")}`,
      );
      const file = join(terminal.folder, "cluster.toml");
      writeFileSync(file, readFileSync(file, "utf8").replace(/^\[cloud\]$/m, '[cloud]\npackages = ["git"]'));
      await terminal.run({ line: "cluster bootstrap cluster.toml" });
      await terminal.run({ line: "artifact upload ledger.tar --version 1" });
    },
    prepareEntrance: () => Promise.resolve(),
    async killNode(node) {
      killedHost = await findHost(node);
      terminal.record(`# cut the power of ${killedHost}`);
      await lab.powerOff(killedHost);
    },
    async killMember(node) {
      const host = await findHost(node);
      const kill = "systemctl kill --signal KILL aetherd";
      terminal.record(`ssh root@${host} ${kill}`);
      await lab.on(host, kill);
    },
    async powerOn() {
      terminal.record(`# power ${killedHost} on`);
      await lab.powerOn(killedHost);
    },
    async close() {
      await terminal.close();
      await lab.close();
      await operator.dispose();
    },
  };
}
