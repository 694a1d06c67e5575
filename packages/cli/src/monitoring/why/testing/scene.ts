/** A local cluster in which faults are planted: one member whose node runs most things, and an agent in a pool of its own for each victim. */
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { get } from "node:http";
import { dirname, join } from "node:path";
import { endWorkIn } from "@aether/node/internal/cluster/configuration/agent-folder";
import { Upstream } from "@aether/node/internal/sources/git/testing/upstream";
import { awaitEnd, signalProcess } from "@aether/system/internal/process-table";
import { vi } from "vitest";
import { Operator } from "../../../testing/operator.ts";
import { withApi } from "../../../testing/with-api.ts";

/** Each is the name of a pool with one agent. */
export const victims = ["drained", "dead", "full", "updated", "small"] as const;
export type Victim = (typeof victims)[number];

export class Scene {
  readonly operator = new Operator(
    "why",
    '[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n[members]\nagents = true\nentrances = true\n',
  );
  readonly folder = this.operator.folder;
  readonly #repositories = new Map<string, Upstream>();

  /** No word of the line has a space. */
  aether = async (line: string): Promise<string> => (await this.operator.succeed(...line.split(" "))).stdout;

  nodeOf(victim: Victim): string {
    const agents = this.operator.instances("agent-instances").filter(({ name }) => name !== "n1");
    return agents[victims.indexOf(victim)]?.name ?? "";
  }

  dataOf = (victim: Victim): string => join(this.operator.clusterFolder, "agents", this.nodeOf(victim), "data");

  /** Returns its path. */
  write(name: string, text: string): string {
    const path = join(this.folder, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text);
    return path;
  }

  /** Replaces a text in one of the first files, and applies that file. */
  async edit(name: string, before: string, after: string): Promise<void> {
    const text = readFileSync(join(this.folder, "live", `${name}.toml`), "utf8");
    if (!text.includes(before)) throw new Error(`${name}.toml has no ${before}`);
    await this.apply(
      name,
      text.replace(before, () => after),
    );
  }

  apply = (name: string, text: string): Promise<string> =>
    this.aether(`apply ${this.write(`live/${name}.toml`, text)} --detach --yes`);

  setSecret = (path: string, value: string): Promise<string> =>
    this.aether(`secret set ${path} @${this.write(`secrets/${path}`, value)} --detach`);

  repository(name: string): Upstream {
    const repository = this.#repositories.get(name) ?? new Upstream(join(this.folder, "repositories", name));
    this.#repositories.set(name, repository);
    return repository;
  }

  /** Waits until the answer of a route other than that of `why` shows the symptom. */
  async until(path: string, shows: RegExp, timeout = 100_000): Promise<void> {
    await withApi(this.operator.home, (api) =>
      vi.waitFor(
        async () => {
          const text = JSON.stringify(await api.call("GET", path));
          if (!shows.test(text)) throw new Error(`${path} does not show ${shows}: ${text.slice(0, 2_000)}`);
        },
        { timeout, interval: 1_000 },
      ),
    );
  }

  /** A visitor asks for HOST or HOST/PATH twice a second. */
  async whileVisited(address: string, act: () => Promise<void>): Promise<void> {
    const { host, pathname: path } = new URL(`http://${address}`);
    const { entrances } = await this.operator.json<{ entrances: { url: string }[] }>("ingress", "list");
    const visit = () => get(entrances[0]?.url ?? "", { path, headers: { host } }, (answer) => answer.resume());
    const visitor = setInterval(() => visit().on("error", () => undefined), 500);
    await act().finally(() => clearInterval(visitor));
  }

  /** The agent, and all that runs there. */
  async kill(victim: Victim): Promise<void> {
    const agent = this.operator.instances("agent-instances").find(({ name }) => name === this.nodeOf(victim))?.process;
    if (!agent) throw new Error(`the agent of ${victim} does not run`);
    signalProcess(agent, "SIGKILL");
    await awaitEnd(agent, 10_000);
    await endWorkIn(this.dataOf(victim), "kill");
  }

  /** A chain and its key as PEM. Only `openssl ca` takes an end that is less than a day away. */
  makeCertificate(host: string, lastsMs: number): string {
    const folder = mkdtempSync(join(this.folder, "certificate-"));
    const settings =
      "database = index\nnew_certs_dir = .\nrand_serial = yes\ndefault_md = sha256\ncopy_extensions = copy\npolicy = any";
    writeFileSync(join(folder, "ca.cnf"), `[ca]\ndefault_ca = own\n[own]\n${settings}\n[any]\ncommonName = supplied\n`);
    const stamp = (ms: number): string => `${new Date(Date.now() + ms).toISOString().replaceAll(/\D/g, "").slice(0, 14)}Z`;
    const script = `touch index
openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout key -subj /CN=${host} -addext subjectAltName=DNS:${host} -out request
openssl ca -batch -notext -config ca.cnf -selfsign -keyfile key -in request -startdate ${stamp(-3_600_000)} -enddate ${stamp(lastsMs)}
cat key`;
    return execFileSync("sh", ["-ec", script], { cwd: folder, encoding: "utf8", stdio: "pipe" });
  }
}
