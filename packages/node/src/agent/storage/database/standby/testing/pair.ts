/** Two nodes with real volumes, processes and TLS, whose views the test writes in place of a leader. */
import { createPublicKey } from "node:crypto";
import { mkdirSync } from "node:fs";
import { userInfo } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { expect, onTestFinished } from "vitest";
import type { StandbyOrder, StandbyReport, StandbyState } from "@aether/core/internal/storage/standby/order";
import type { HolderReport } from "@aether/core/internal/storage/volume/commands";
import type { Holders } from "@aether/core/internal/storage/volume/order";
import { makeOwnKey, type OwnKey } from "../../../../../base/pki/self-signed.ts";
import { keyDigest } from "../../../../link/keys.ts";
import { emptyView } from "../../../../link/view.ts";
import type { View } from "../../../../ports.ts";
import { besideOn } from "../../../../workloads/resources/beside-inputs.ts";
import { accountFor } from "../../../../workloads/runtime/account.ts";
import { runPath } from "../../../../workloads/runtime/launcher.ts";
import { runTool } from "../../../../workloads/runtime/tool.ts";
import { Runtimes } from "../../../../workloads/runtime/list.ts";
import type { Task } from "../../../../workloads/runtime/runtime.ts";
import { dataDirOf, disposeTask, noInputs, taskOf } from "../../../../workloads/runtime/testing/task.ts";
import { NodeVolumes } from "../../../node-volumes.ts";
import { attachVolumes } from "../../../volumes/volumes.ts";
import type { Server } from "../../engine.ts";
import { programsOf } from "../../postgresql/testing/postgres.ts";

export const volume = "db.0.data";
export const soon = { timeout: 60_000, interval: 50 };

const programs = programsOf();
const database = { engine: "postgresql", version: programs.split("/").at(-2) ?? "", path: "pg" } as const;
const server = `[ -f data/pg/PG_VERSION ] || ${programs}/initdb --no-sync --auth peer data/pg >/dev/null
exec ${programs}/postgres -D data/pg -k "$PWD" -h 127.77.$(($$ / 250 % 250)).$(($$ % 250 + 1)) -p 25432 -c shared_buffers=8MB`;

const template = {
  command: ["sh", "-c", server],
  volumes: [{ name: "data", path: "data", sizeBytes: 0, driver: "folder" }],
  stop: { signal: "SIGINT", graceMs: 10_000 },
} as const;

/** A tenant's process gets a user of its own, and is confined. That takes root. */
function buildTask(tenant: string | null): Task {
  if (process.getuid?.() !== 0) return taskOf(template, { workload: "db" });
  return taskOf({ ...template, ...(tenant === null && { user: "nobody" }) }, { workload: "db", tenant });
}

export class TestNode {
  readonly name: string;
  readonly key: OwnKey;
  view: View = emptyView;
  /** False after a recovery of the cluster. */
  isSettled = true;
  /** What its agent has logged. */
  readonly events: string[] = [];
  #task: Task;
  readonly #dataDir: string;
  readonly #runtimes: Runtimes;
  readonly #onChange: () => void;
  #hasTask = false;
  #volumes: NodeVolumes | undefined;

  constructor(name: string, key: OwnKey, tenant: string | null, onChange: () => void) {
    this.name = name;
    this.key = key;
    this.#task = buildTask(tenant);
    this.#dataDir = dataDirOf(this.#task);
    this.#runtimes = new Runtimes(this.#dataDir);
    this.#onChange = onChange;
    mkdirSync(join(this.#dataDir, "volumes"));
  }

  get instance(): StandbyOrder["instance"] {
    const { workload, slot, tenant, reservation } = this.#task;
    return { workload, slot, tenant, reservation, template: this.#task.template };
  }

  get folder(): string {
    return join(this.#dataDir, "volumes", volume, "pg");
  }

  get server(): Server {
    const exec: Server["exec"] = async (command) => (await this.#runtimes.of(this.#task)).exec(this.#task, noInputs, { command });
    const folder = { onNode: this.folder, inside: "data/pg" };
    return { database, folder, environment: {}, command: template.command, exec, signal: new AbortController().signal };
  }

  get report(): StandbyReport | undefined {
    return this.#states[`standby/${volume}`] as StandbyReport | undefined;
  }

  get volumeReport(): HolderReport | undefined {
    return this.#states[`volume/${volume}`] as HolderReport | undefined;
  }

  startAgent(): void {
    const dataDir = this.#dataDir;
    const runtimes = this.#runtimes;
    const note = (event: string, fields?: object): void => void this.events.push(`${event} ${JSON.stringify(fields)}`);
    this.#volumes = new NodeVolumes({
      node: this.name,
      dataDir,
      folder: { path: dataDir },
      key: this.key.key,
      link: { certificate: () => this.key.certificate },
      log: { info: note, warn: note },
      clock: { now: () => performance.now() },
      launcher: runtimes.launcher,
      driver: runtimes.driver,
      openBeside: besideOn({ dataDir, runtimes, fetchArtifact: () => Promise.reject(new Error("it has no artifact")) }),
      address: async () => "127.0.0.1",
      privateAddress: () => undefined,
      view: () => this.view,
      tasks: () => (this.#hasTask ? [this.#task] : []),
      exec: async (_task: string, request: { command: string[] }) =>
        (await runtimes.of(this.#task)).exec(this.#task, noInputs, request),
      environmentOf: async () => ({}),
      onChange: this.#onChange,
    } as unknown as ConstructorParameters<typeof NodeVolumes>[0]);
    this.obey(this.view);
  }

  async stopAgent(): Promise<void> {
    const volumes = this.#volumes;
    this.#volumes = undefined;
    await volumes?.close();
  }

  obey(view: View): void {
    this.view = view;
    this.#volumes?.obey({ view, carries: true, settled: this.isSettled, leaseUntil: 0 });
  }

  async startServer(): Promise<void> {
    const placed = { ...this.#task, ...this.view.epoch };
    const sources = { node: this.name, dataDir: this.#dataDir, runtimes: this.#runtimes, view: () => this.view };
    const account = await accountFor(placed);
    this.#task = { ...placed, volumes: await attachVolumes(sources, placed), ...(account && { account }) };
    this.#hasTask = true;
    await this.#volumes?.sources.prepareVolumes(this.#task);
    const runtime = await this.#runtimes.of(this.#task);
    await runtime.prepare(this.#task, new AbortController().signal);
    await runtime.start(this.#task, noInputs);
    await expect.poll(() => this.sql("select 1"), soon).toBe("1");
  }

  async stopServer(signal: "SIGINT" | "SIGKILL" = "SIGINT"): Promise<void> {
    await this.#runtimes.launcher.stop(this.#task, signal, 20_000);
    this.#hasTask = false;
  }

  async sql(...statements: readonly string[]): Promise<string> {
    const words = statements.flatMap((statement) => ["-c", statement]);
    const command = [
      "sh",
      "-c",
      `exec ${programs}/psql -XAtq -v ON_ERROR_STOP=1 -h "$PWD" -p 25432 -d postgres "$@"`,
      "sh",
      ...words,
    ];
    const { stdin, stdout, stderr, exited } = await (await this.#runtimes.of(this.#task)).exec(this.#task, noInputs, { command });
    stdin.end();
    const [output, complaints, code] = await Promise.all([text(stdout), text(stderr), exited]);
    if (code !== 0) throw new Error(complaints);
    return output.trim();
  }

  async sqlOnStandby(statement: string): Promise<string> {
    const link = join(runPath({ folder: join(this.#dataDir, "standby", volume) }), "link");
    const user = this.#task.template.user ?? userInfo().username;
    return runTool(`${programs}/psql`, ["-XAt", "-h", link, "-p", "5433", "-U", user, "-d", "postgres", "-c", statement]);
  }

  async close(): Promise<void> {
    await this.stopAgent();
    await disposeTask(this.#task);
  }

  get #states(): Readonly<Record<string, unknown>> {
    return this.#volumes?.states ?? {};
  }
}

export class Pair {
  primary!: TestNode;
  standby!: TestNode;
  #index = 1;
  #order: Pick<StandbyOrder, "standbyId" | "state" | "round" | "switchover"> | undefined;
  #holders: Pick<Holders, "promoting" | "promoted" | "obsoleteOn"> = { promoting: false, promoted: null };
  #volumeIndex = 1;
  #endpoint: StandbyOrder["primary"]["endpoint"] = null;

  /** With a promotable standby, and the table `rows`. */
  static async start(tenant: string | null = null): Promise<Pair> {
    const pair = await Pair.startWithoutStandby(tenant);
    pair.begin();
    await pair.synchronize();
    return pair;
  }

  static async startWithoutStandby(tenant: string | null = null): Promise<Pair> {
    const pair = new Pair();
    const passEndpoint = (): void => void setImmediate(() => pair.#passEndpoint());
    pair.primary = new TestNode("a", await makeOwnKey("a"), tenant, passEndpoint);
    pair.standby = new TestNode("b", await makeOwnKey("b"), tenant, passEndpoint);
    const nodes = [pair.primary, pair.standby];
    onTestFinished(async ({ task }) => {
      if (task.result?.state === "fail")
        for (const node of nodes) process.stderr.write(`${node.name}: ${node.events.join("\n")}\n`);
      for (const node of nodes) await node.close();
    }, 60_000);
    pair.#publish();
    for (const node of nodes) node.startAgent();
    await pair.primary.startServer();
    await pair.primary.sql("create table rows (id int)");
    return pair;
  }

  get standbyId(): string {
    return this.#order?.standbyId ?? "";
  }

  /** A new `standbyId`. */
  begin(): void {
    this.#volumeIndex = ++this.#index;
    this.#order = { standbyId: `aether_1_${this.#index}`, state: "following", round: this.#epoch, switchover: null };
    this.#publish();
  }

  setState(state: StandbyState): void {
    this.#index++;
    this.#order = this.#order && { ...this.#order, state, ...(state !== "promotable" && { round: this.#epoch }) };
    this.#publish();
  }

  async untilLink(link: StandbyReport["link"], node = this.primary): Promise<void> {
    await expect.poll(() => node.report, soon).toMatchObject({ link });
  }

  async synchronize(): Promise<void> {
    await this.untilLink("caught-up");
    this.setState("awaited");
    await this.untilLink("confirmed");
    this.setState("promotable");
  }

  async prepareSwitchover(): Promise<void> {
    const switchover = ++this.#index;
    this.#order = this.#order && { ...this.#order, switchover };
    this.#publish();
    for (const node of [this.primary, this.standby])
      await expect.poll(() => node.report, soon).toMatchObject({ preparedFor: switchover });
  }

  orderPromotion(promoting = true): void {
    this.#volumeIndex = ++this.#index;
    this.#holders = { ...this.#holders, promoting };
    this.#publish();
  }

  async untilUnpacked(): Promise<void> {
    await expect.poll(() => this.standby.volumeReport, soon).toMatchObject({ unpacked: true });
  }

  /** The nodes change their roles. The new primary has no standby yet. */
  async completePromotion(): Promise<void> {
    await this.untilUnpacked();
    const former = this.primary;
    this.primary = this.standby;
    this.standby = former;
    this.#volumeIndex = ++this.#index;
    this.#holders = { promoting: false, promoted: this.#epoch, obsoleteOn: [former.name] };
    this.#order = undefined;
    this.#endpoint = null;
    this.#publish();
    await this.primary.startServer();
  }

  get #epoch() {
    return { generation: 1, index: this.#index };
  }

  #passEndpoint(): void {
    const endpoint = this.primary.report?.endpoint;
    if (endpoint === undefined || endpoint.port === this.#endpoint?.port) return;
    this.#endpoint = endpoint;
    this.#publish();
  }

  #publish(): void {
    const { primary, standby } = this;
    const peerOf = ({ name, key }: TestNode) => ({ node: name, key: keyDigest(createPublicKey(key.publicKey)) });
    const order: StandbyOrder | undefined = this.#order && {
      ...this.#order,
      primary: { ...peerOf(primary), endpoint: this.#endpoint },
      standby: peerOf(standby),
      database,
      instance: primary.instance,
    };
    const replica = order === undefined ? { replica: null } : { replica: standby.name, hasStandby: true };
    const holders = { ...this.#holders, ...replica, primary: primary.name, superseded: false };
    const kept = { wanted: "kept", driver: "folder", sizeBytes: 0, index: this.#volumeIndex, holders };
    const things = { [`volume/${volume}`]: kept, ...(order && { [`standby/${volume}`]: order }) };
    for (const node of [primary, standby]) node.obey({ epoch: this.#epoch, things, refused: [] });
  }
}
