/**
 * A database with a synchronous standby, on all hosts. The leader's rules and the agents' sessions are the product's. The database, and what
 * an agent does with it, are modelled after the protocol in core/src/storage/standby/order.ts.
 */
import { isSameJson } from "@aether/core/internal/kernel/canonical-json";
import { mustWait, silenceMs, type StandbyOrder, type StandbyReport } from "@aether/core/internal/storage/standby/order";
import { standbysInView } from "@aether/core/internal/storage/standby/view-key";
import type { HolderReport } from "@aether/core/internal/storage/volume/commands";
import { volumesInView } from "@aether/core/internal/storage/volume/view-key";
import type { View } from "@aether/node/internal/agent/ports";
import { replicationController } from "@aether/node/internal/storage/replication/controller";
import { hold } from "../../checks/violation.ts";
import type { HostWork, SimHost, WorkHost } from "../cluster/agents/sim-host.ts";
import type { Machine } from "../workloads/machine.ts";
import type { Workloads } from "../workloads/workloads.ts";

/** What a host has. A row is the time at which it was written. */
interface Host {
  live?: number[] | undefined;
  standby?: { readonly id: string; rows: readonly number[] } | undefined;
  hasSetAside?: boolean;
  view?: View;
  report?: StandbyReport | undefined;
  /** When the running primary last heard from its standby. */
  heardAt?: number | undefined;
  onChange?: () => void;
}

export const databaseId = "store.0.data";
const tickMs = 250;

const runsStore = ({ programs }: Machine): boolean => programs.running.some(({ workload }) => workload === "store");
const orderOf = ({ view }: Host): StandbyOrder | undefined => view && standbysInView.get(view, databaseId);
const hasAgent = ({ simHost }: Machine): boolean => simHost.process?.paused === false;

export class StandbyModel {
  readonly acknowledged: number[] = [];
  /** The two nodes reach the members, and not each other. */
  isLinkCut = false;
  readonly #workloads: Workloads;
  readonly #hosts = new Map<string, Host>();

  /** Call it before the first member starts. */
  constructor(workloads: Workloads) {
    const { cluster } = workloads.scene;
    this.#workloads = workloads;
    cluster.controllersOf = (parts) => [
      replicationController({
        timers: parts.clock,
        askAgents: (question) => cluster.askAgents(parts, question),
        copyVolume: () => Promise.reject(new Error("a database with a standby is not copied")),
      }),
    ];
  }

  get counts(): Readonly<Record<string, number>> {
    return { writes: this.acknowledged.length };
  }

  /** The hosts on which data waits for an operator, or takes room for nothing. */
  listHostsWithOldData(): readonly string[] {
    const hasOldData = (machine: Machine): boolean => {
      const { live, hasSetAside } = this.#hostOf(machine);
      return hasSetAside === true || (live !== undefined && !runsStore(machine));
    };
    return this.#workloads.machines.filter(hasOldData).map(({ simHost }) => simHost.name);
  }

  /** From now on each running instance keeps writing. */
  start(): void {
    const { cluster } = this.#workloads.scene;
    cluster.observe(() => {
      const acknowledging = this.#workloads.machines.filter((machine) => this.#write(machine));
      const names = () => acknowledging.map(({ simHost }) => simHost.name).join();
      hold(acknowledging.length <= 1, "a database never has two writers that acknowledge", names);
    });
    cluster.world.after(tickMs, null, "write", () => this.start());
  }

  readonly workOf = (simHost: SimHost, workHost: WorkHost): HostWork => {
    const { work, ...rest } = this.#workloads.workOf(simHost, workHost);
    const machine = this.#workloads.machineOf(simHost);
    const host = Object.assign(this.#hostOf(machine), { onChange: workHost.onChange, report: undefined, heardAt: undefined });
    return {
      ...rest,
      work: {
        obey: (orders) => {
          host.view = orders.view;
          work.obey(orders);
          workHost.onChange();
        },
        observe: () => {
          const seen = work.observe();
          const arranged = this.#arrange(machine);
          const report = this.#reportOf(machine);
          const states = {
            ...seen.states,
            ...(arranged && { [volumesInView.key(databaseId)]: arranged }),
            ...(report && { [standbysInView.key(databaseId)]: report }),
          };
          const found = { volume: databaseId, engine: "postgresql", version: "17", path: "" };
          return { ...seen, states, foundDatabases: runsStore(machine) ? [found] : [] };
        },
      },
    };
  };

  #hostOf({ simHost: { name } }: Machine): Host {
    const host = this.#hosts.get(name) ?? {};
    this.#hosts.set(name, host);
    return host;
  }

  /** Whether it has acknowledged a row. */
  #write(machine: Machine): boolean {
    const host = this.#hostOf(machine);
    const { now } = this.#workloads.scene.cluster.world;
    if (!runsStore(machine) || machine.simHost.kernel.paused) {
      host.heardAt = undefined;
      return false;
    }
    const rows = (host.live ??= []);
    rows.push(now);
    const order = orderOf(host);
    const isFlushed = order !== undefined && this.#stream(machine, order, rows);
    if (order !== undefined && hasAgent(machine)) this.#watchStandby(host, order, isFlushed, now);
    if (order !== undefined && mustWait(order) && !isFlushed) return false;
    const last = this.acknowledged.at(-1);
    // Each row was written to data that had all earlier ones, so the last one stands for all.
    hold(last === undefined || rows.includes(last), "no acknowledged row is lost", () => `${machine.simHost.name} lacks ${last}`);
    this.acknowledged.push(now);
    return true;
  }

  /** Whether the standby has flushed these rows. The two agents carry them. */
  #stream(primary: Machine, order: StandbyOrder, rows: readonly number[]): boolean {
    const peer = this.#workloads.machines.find(({ simHost }) => simHost.name === order.standby.node);
    if (peer === undefined || peer === primary || this.isLinkCut) return false;
    if ([primary, peer].some((end) => !hasAgent(end) || end.simHost.isUnplugged)) return false;
    const host = this.#hostOf(peer);
    const isPromoting = host.view && volumesInView.get(host.view, databaseId)?.holders?.promoting;
    if (orderOf(host)?.standbyId !== order.standbyId || isPromoting === true || this.#isHalfPromoted(peer)) return false;
    host.standby = { id: order.standbyId, rows: [...rows] };
    return true;
  }

  #watchStandby(host: Host, order: StandbyOrder, isFlushed: boolean, now: number): void {
    if (isFlushed || host.heardAt === undefined) host.heardAt = now;
    const linkInSync = mustWait(order) ? "confirmed" : "caught-up";
    const linkInSilence = mustWait(order) && now - host.heardAt >= silenceMs ? "lost" : "behind";
    const report: StandbyReport = { round: order.round, link: isFlushed ? linkInSync : linkInSilence, fault: null };
    if (isSameJson(report, host.report ?? null)) return;
    host.report = report;
    host.onChange?.();
  }

  #isHalfPromoted(machine: Machine): boolean {
    const host = this.#hostOf(machine);
    return host.standby !== undefined && host.standby.id === orderOf(host)?.standbyId && host.live === host.standby.rows;
  }

  #reportOf(machine: Machine): StandbyReport | undefined {
    const host = this.#hostOf(machine);
    const order = orderOf(host);
    if (order === undefined) return undefined;
    const prepared = order.switchover === null ? {} : { preparedFor: order.switchover };
    if (order.primary.node === machine.simHost.name) return host.report && { ...host.report, ...prepared };
    return { round: order.round, link: this.#isHalfPromoted(machine) ? "needs-copy" : "behind", fault: null, ...prepared };
  }

  #arrange(machine: Machine): HolderReport | undefined {
    const { name } = machine.simHost;
    const host = this.#hostOf(machine);
    const { index = 0, holders } = (host.view && volumesInView.get(host.view, databaseId)) ?? {};
    if (holders === undefined || holders.primary === name || runsStore(machine)) return undefined;
    if (holders.replica === name && holders.promoting) {
      if (host.standby === undefined || host.standby.id !== orderOf(host)?.standbyId)
        return { index, leftovers: [], unpacked: { fault: "it has another copy" } };
      host.live = host.standby.rows as number[];
      machine.volumes.add(databaseId);
      return { index, leftovers: [], unpacked: true };
    }
    const isObsolete = holders.obsoleteOn?.includes(name) === true;
    if (host.live === undefined || this.#isHalfPromoted(machine) || (isObsolete && !holders.superseded)) return undefined;
    host.hasSetAside ||= !isObsolete && host.live !== host.standby?.rows;
    host.live = undefined;
    machine.volumes.delete(databaseId);
    return { index, leftovers: host.hasSetAside ? [`${databaseId}@aside`] : [] };
  }
}
