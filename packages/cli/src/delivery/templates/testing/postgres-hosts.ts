/** The template postgres on three hosts of the lab, with a writer on each, and the ways to partition them. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { debianRoot } from "@aether/cloud/internal/testing/hosts/debian-root";
import { HostsLab } from "@aether/cloud/internal/testing/hosts/lab";
import { completeDebianPackages } from "@aether/core/internal/config/node-programs";
import { quoted } from "@aether/core/internal/kernel/text/shell-quote";
import { readFirewallScript, RentedServers, servers, type Server } from "../../../journey/testing/rented/servers.ts";
import { readNotes, type Note } from "./postgres-notes.ts";
import { until } from "./postgres-trial.ts";

/** The host of each instance. Only the synchronous standby may take over. */
export interface Roles {
  readonly primary: Server;
  readonly synchronous: Server;
  readonly asynchronous: Server;
}

const checkout = join(import.meta.dirname, "../../../../../..");
const hosts = servers.slice(0, 3);

/** A node's packages, and exactly those that the templates ask for. `release` is Debian's, by default this computer's. */
export function templatesRoot(templates: readonly string[], release?: string): Promise<string> {
  const packages = templates.flatMap((name) => {
    const template = readFileSync(join(checkout, "packages/cli/templates", name, "blueprint.toml"), "utf8");
    return /apt install (.*)/.exec(template)?.[1]?.split(" ") ?? [];
  });
  return debianRoot([...completeDebianPackages, "wireguard-go", "procps", "ufw", ...packages], release);
}

export class PostgresHosts {
  readonly rented: RentedServers;

  private constructor(rented: RentedServers) {
    this.rented = rented;
  }

  static async rent(root = templatesRoot(["postgres"])): Promise<PostgresHosts> {
    const machines = hosts.map(({ name }) => ({ name, engine: "podman" as const, diskGiB: 40 }));
    return new PostgresHosts(new RentedServers(await HostsLab.openWithRoot(await root, machines)));
  }

  /** The cluster file and the blueprint stay as `init` writes them. */
  async deploy(): Promise<void> {
    const { rented } = this;
    const { operator } = rented;
    await rented.lab.on("alpha", "install -d -o postgres /srv/lab/postgres; install -m 666 /dev/null /srv/lab/notes");
    await this.#onEach(`chmod 755 /srv/lab; ln -s /srv/lab /mnt/backups\n${readFirewallScript(true)}`);
    await rented.aether(`cluster init ${operator.file} ${hosts.map(({ address }) => `--host admin@${address}`).join(" ")}`);
    await rented.aether(`cluster bootstrap ${operator.file}`);
    await rented.aether(`init ${operator.folder}/postgres --template postgres`);
    await rented.aether(`deploy ${operator.folder}/postgres/blueprint.toml`);
    Object.assign(operator.env, { TUTORIAL: "/srv/lab" });
    await rented.aether("run fixtures/workloads/postgres-writer/writer.toml", 0, checkout);
  }

  notes(): readonly Note[] {
    return readNotes(join(this.rented.lab.folder, "shared"));
  }

  /** Resolves when both standbys follow the primary, and one of them may take over. */
  awaitRoles(): Promise<Roles> {
    return until("the primary has two standbys", async () => {
      const [primary, synchronous, asynchronous] = await Promise.all(
        ["primary", "synchronous", "asynchronous"].map((role) => this.#findHostWith(role)),
      );
      if (primary === undefined || synchronous === undefined || asynchronous === undefined) return undefined;
      const streaming = await this.query(primary, "SELECT count(*) FROM pg_stat_replication WHERE state = 'streaming'");
      return streaming === "2" ? { primary, synchronous, asynchronous } : undefined;
    });
  }

  /** Asks the host's own instance, past Aether's addresses. Resolves with the answer, or with psql's error. */
  query(host: Server, statement: string): Promise<string> {
    return this.#inInstance(host, `PGPASSFILE=pgpass psql -h "$PWD" -U postgres app -Atc ${quoted(statement)}`);
  }

  /** Packets between the two are lost without an answer. The operator still reaches both. */
  async cut(one: Server, other: Server): Promise<void> {
    const dropScript = (receiver: Server, sender: Server) => `ip netns exec ${receiver.name} nft 'table inet partition {
      chain inward { type filter hook prerouting priority -400; ip saddr ${sender.address} drop; ip6 saddr ${sender.ipv6Address} drop; }
    }'`;
    await this.rented.lab.sh(`${dropScript(one, other)}\n${dropScript(other, one)}`);
  }

  async reconnect(): Promise<void> {
    await this.#onEach("nft 'add table inet partition; delete table inet partition'");
  }

  /** What helps to understand a failed test. */
  async describe(): Promise<string> {
    const lines = ["health", "workload list", "service show db", "logs db --limit 200", "logs writer --limit 10"];
    const answers = await Promise.all(lines.map((line) => this.rented.operator.run(...line.split(" "))));
    return answers.map(({ stdout, stderr }) => stdout + stderr).join("\n");
  }

  async #findHostWith(role: string): Promise<Server | undefined> {
    const script = `curl -s -m 5 -o /dev/null -w '%{http_code}' "$(ss -Hltn sport 8008 | awk '{ print $4 }')/${role}"`;
    for (const host of hosts) if ((await this.#inInstance(host, script)) === "200") return host;
    return undefined;
  }

  /** `aether exec` needs the members, which a host that is cut off does not reach. */
  async #inInstance({ name }: Server, script: string): Promise<string> {
    const enter = 'nsenter --target "$(pgrep --oldest --exact patroni)" --mount --net --root --wd';
    return (await this.rented.lab.on(name, `${enter} sh -c ${quoted(script)} 2>&1 || true`)).trim();
  }

  #onEach(script: string): Promise<readonly string[]> {
    return Promise.all(hosts.map(({ name }) => this.rented.lab.on(name, script)));
  }
}
