/** The work of a real node, with its router, tunnels and names. The benchmark stands for the members, and writes its view. */
import { statSync } from "node:fs";
import { join } from "node:path";
import type { NetworkNodeView } from "@aether/core/internal/network/protocol/view-key";
import type { Assignment } from "@aether/core/internal/workloads/placement/assignment";
import type { PlacementReport } from "@aether/core/internal/workloads/placement/report";
import { bootClock } from "@aether/node/internal/agent/boot-clock";
import { emptyView } from "@aether/node/internal/agent/link/view";
import type { AgentServices } from "@aether/node/internal/agent/module-contract";
import { networkModule } from "@aether/node/internal/agent/network/module";
import { NodeWork } from "@aether/node/internal/agent/node-work";
import { agentFolder } from "@aether/node/internal/cluster/configuration/agent-folder";
import { waitUntil } from "@aether/system/internal/wait";

export type Things = Readonly<Record<string, unknown>>;

const relayMain = join(import.meta.dirname, "../../packages/node/src/agent/delivery/addresses/testing/relay-main.ts");
const settings = { mode: "enforcing", range: "10.112.0.0/12", port: 7_401, blocked: [] };
const reportPollMs = 2_000;
const pollMs = 50;
const nothing = (): void => undefined;
const hasFailed = (report: PlacementReport | undefined): boolean => ["refused", "restarting"].includes(report?.phase ?? "");

export const imageFile = "/var/lib/image.tar";

export class BenchNode {
  readonly name: string;
  readonly work: NodeWork;
  #things: Things = {};
  #index = 0;

  static async open(name: string, address: string): Promise<BenchNode> {
    const log = { info: nothing, warn: console.error };
    const options = {
      key: "key",
      node: name,
      boot: "bench",
      folder: agentFolder(`/var/lib/${name}`),
      clock: bootClock(),
      log,
      artifacts: { fetch: async () => imageFile, keepOnly: nothing },
      address: async () => address,
      sensors: () => ({ temperatures: [], wear: [] }),
      upstreams: [],
      relayCommand: [process.execPath, relayMain],
      onChange: nothing,
    };
    const work = await NodeWork.open(options);
    const agent = () => ({ seenFrom: address, contact: { heardAt: 0 } });
    networkModule({ host: { log }, options, work, agent } as unknown as AgentServices, work);
    return new BenchNode(name, work);
  }

  private constructor(name: string, work: NodeWork) {
    this.name = name;
    this.work = work;
  }

  /** Adds to the view. */
  put(things: Things): void {
    this.#things = { ...this.#things, ...things };
    const view = { ...emptyView, level: 9, epoch: { generation: 1, index: ++this.#index }, things: this.#things };
    this.work.obey({ view, carries: true, settled: true, leaseUntil: Number.MAX_SAFE_INTEGER });
  }

  /** Resolves with the node as its peers see it, and with its kind of WireGuard. */
  async joinNetwork(blocks: readonly string[]): Promise<{ readonly view: NetworkNodeView; readonly engine: string }> {
    const thing = `network-node/${this.name}`;
    this.put({ "cluster/bench": { privatePorts: true, allowFrom: [], network: settings }, [thing]: { blocks, endpoints: [] } });
    await this.work.network.hasRouter();
    const report = this.work.network.states[thing];
    if (report?.state !== "ready") throw new Error(`${this.name} has no router: ${JSON.stringify(report)}`);
    const view = { blocks, keys: report.keys, endpoints: report.endpoints };
    this.put({ [thing]: view });
    return { view, engine: report.engine };
  }

  /** Resolves with the milliseconds until the last of them has printed something. */
  async start(assignments: Readonly<Record<string, Assignment>>, further: Things = {}): Promise<number> {
    const placements = Object.entries(assignments).map(([id, assignment]) => [`placement/${id}`, assignment] as const);
    const beganAt = Date.now();
    this.put({ ...further, ...Object.fromEntries(placements) });
    let lastAt = 0;
    for (const id of Object.keys(assignments)) lastAt = Math.max(lastAt, await this.#awaitOutput(id));
    // An engine's error is output too.
    await waitUntil(() => this.#isRunning(Object.keys(assignments).at(-1) ?? ""), Infinity, { everyMs: pollMs });
    const failed = Object.entries(this.work.observe().states).find(([, report]) => hasFailed(report as PlacementReport));
    if (failed !== undefined) throw new Error(`${failed[0]} has not started: ${JSON.stringify(failed[1])}`);
    return lastAt - beganAt;
  }

  /** The time is that of the log file, so it does not depend on the polling. */
  async #awaitOutput(id: string): Promise<number> {
    const readLog = () => statSync(this.work.logFile(id) ?? "", { throwIfNoEntry: false });
    // Reading the reports takes CPU from the starts, so it is rare.
    while (!(await waitUntil(() => (readLog()?.size ?? 0) > 0, reportPollMs, { everyMs: pollMs }))) this.#isRunning(id);
    return readLog()?.mtimeMs ?? NaN;
  }

  /** Throws if its start has failed. */
  #isRunning(id: string): boolean {
    const report = this.work.observe().states[`placement/${id}`] as PlacementReport | undefined;
    if (hasFailed(report)) throw new Error(`${id} has not started: ${report?.message}`);
    return report?.phase === "running";
  }
}
