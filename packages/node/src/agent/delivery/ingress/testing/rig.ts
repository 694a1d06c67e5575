/** A real proxy under the agent's driver, with a view and a lease that the test writes. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { EntranceReport, EntranceSettings } from "@aether/core/internal/delivery/ingress/settings";
import type { Routing, RoutingReport, RoutingView } from "@aether/core/internal/delivery/routing/spec";
import { waitUntil } from "@aether/system/internal/wait";
import { bootClock } from "../../../boot-clock.ts";
import { checkInstance } from "../../../workloads/resources/health-check.ts";
import { Entrance } from "../entrance.ts";
import { GuardedProxy } from "../guarded-proxy.ts";
import type { NetworkPorts } from "../network-ports.ts";
import { ProxyFolder } from "../../../helper-process/proxy-folder.ts";
import { repeatRequest } from "../repeat-request.ts";

const builtin = [process.execPath, join(import.meta.dirname, "builtin-main.ts")];

export class Rig {
  readonly clock = bootClock();
  readonly secrets = new Map<string, string>();
  readonly warnings: string[] = [];
  readonly settings: EntranceSettings;
  readonly folder: ProxyFolder;
  #copy: ReadonlyMap<string, string> = new Map();
  #passwordCopy: ReadonlyMap<string, string> = new Map();
  readonly #dataDir = mkdtempSync(join(tmpdir(), "entrance-"));
  #things: Record<string, unknown> = {};
  #revision = 0;
  readonly #network: NetworkPorts | undefined;
  entrance: Entrance;
  leaseMs = 600_000;
  /** No member answers for secrets. */
  isCutOff = false;

  constructor(settings: EntranceSettings, network?: NetworkPorts) {
    this.#network = network;
    this.settings = settings;
    this.folder = new ProxyFolder(this.#dataDir);
    this.entrance = this.#open();
    this.put("entrance/edge", { ...settings, closing: false, opened: 1 });
  }

  get report(): EntranceReport | undefined {
    return this.entrance.observe().states["entrance/edge"] as EntranceReport | undefined;
  }

  reportOf = (id: string) => this.entrance.observe().states[`routing/${id}`] as RoutingReport | undefined;

  /** Undefined takes the thing out of the view. */
  put(thing: string, value: unknown): void {
    this.#things = Object.fromEntries(Object.entries({ ...this.#things, [thing]: value }).filter(([, one]) => one !== undefined));
    this.obey();
  }

  obey(leaseUntil = this.clock.now() + this.leaseMs): void {
    const view = { epoch: { generation: 1, index: this.#revision }, things: this.#things, refused: [] };
    this.entrance.obey({ view, carries: true, settled: true, leaseUntil });
  }

  /** Resolves when the running proxy has confirmed it. */
  async route(id: string, routing: Routing & Partial<RoutingView>): Promise<void> {
    const revision = ++this.#revision;
    this.put(`routing/${id}`, { ...routing, revision });
    const isConfirmed = (): boolean => this.reportOf(id)?.revision === revision && this.report?.phase === "serving";
    if (!(await waitUntil(isConfirmed, 30_000)))
      throw new Error(`not confirmed: ${JSON.stringify([this.report, this.warnings])}`);
  }

  clearRoutings(): void {
    for (const thing of Object.keys(this.#things)) if (!thing.startsWith("entrance/")) this.put(thing, undefined);
  }

  /** The next agent has had no lease yet. */
  async restartAgent(): Promise<void> {
    await this.entrance.close();
    this.entrance = this.#open();
    this.obey(0);
  }

  async end(): Promise<void> {
    await this.entrance.close();
    await this.folder.clear();
    rmSync(this.#dataDir, { recursive: true, force: true });
  }

  #open(): Entrance {
    return new Entrance({
      node: "edge",
      clock: this.clock,
      proxy: new GuardedProxy(this.folder, builtin),
      log: { info: () => undefined, warn: (event, fields) => this.warnings.push(`${event} ${JSON.stringify(fields)}`) },
      address: async () => "127.0.0.1",
      readSecret: async (path) => {
        if (this.isCutOff) throw Object.assign(new Error("the node reaches no member"), { isOutage: true });
        return this.secrets.get(path) ?? Promise.reject(new Error(`there is no secret ${path}`));
      },
      passwordCopy: { load: async () => this.#passwordCopy, save: async (copy) => void (this.#passwordCopy = copy) },
      checkInstance,
      repeatRequest,
      network: this.#network,
      certificateCopy: { load: async () => this.#copy, save: async (copy) => void (this.#copy = copy) },
      onChange: () => undefined,
    });
  }
}
