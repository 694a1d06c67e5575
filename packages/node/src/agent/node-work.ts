/** Puts together the work of a real node: the supervisor of its tasks, its bids, names, the deadman, replication and volume jobs. */
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import type { Duplex } from "node:stream";
import type { BackupRequest, VolumeAccess } from "@aether/core/internal/workloads/exec/routes";
import type { Announcement, BidAnswer } from "@aether/core/internal/workloads/bid/protocol";
import type { CpuAnswer } from "@aether/core/internal/delivery/scaling/cpu-topic";
import type { CopyOrder } from "@aether/core/internal/storage/volume/order";
import type { WebSocket } from "ws";
import { Meter } from "./workloads/bid/meter.ts";
import type { Needs } from "./workloads/bid/needs.ts";
import { answerAuction } from "./workloads/bid/answer.ts";
import { Risks } from "./workloads/bid/risks.ts";
import { NodeLogs } from "./workloads/logs/node-logs.ts";
import type { LazyMigrations } from "./workloads/migration/lazy-migrations.ts";
import { openMigrations } from "./workloads/migration/open-migrations.ts";
import type { MigrationLink } from "./workloads/migration/ports.ts";
import type { MigrationOrder } from "./workloads/streams/hop.ts";
import { Deadman } from "./fencing/deadman/deadman.ts";
import type { Changes } from "./delivery/dns/directory.ts";
import { NodeNames } from "./delivery/dns/node-names.ts";
import { LazyNetwork } from "./network/lazy-network.ts";
import { lazyLinks, type FindLinks } from "./network/tasks/lazy-links.ts";
import { buildNeeds } from "./node-needs.ts";
import type { NodeWorkOptions } from "./node-work-options.ts";
import { closeMs, everyMs, firstSampleMs, pressureGraceMs, pressureRestFactor, restFactor } from "./node-work-times.ts";
import type { Orders, Work } from "./ports.ts";
import { watchUserFiles } from "./workloads/runtime/user-files.ts";
import { repeat } from "./repeat.ts";
import { NodeVolumes } from "./storage/node-volumes.ts";
import { checkHealth, checkInstance } from "./workloads/resources/health-check.ts";
import type { PortClaims } from "./workloads/resources/addresses.ts";
import { DiskPressure, isWatched, overReservation } from "./workloads/resources/disk-pressure.ts";
import { guardMetadata, type MetadataGuard } from "./workloads/metadata/guard.ts";
import { PrivatePorts } from "./workloads/private-ports/private-ports.ts";
import { engineRules } from "./workloads/runtime/container/engine-rules.ts";
import { PortHolds } from "./workloads/resources/port-holds.ts";
import { readRegistryLogin } from "./workloads/resources/registry-login.ts";
import { Resources } from "./workloads/resources/resources.ts";
import { runHook } from "./workloads/resources/run-hook.ts";
import { TaskSecrets } from "./workloads/resources/task-secrets.ts";
import { TaskStore } from "./workloads/resources/task-store.ts";
import { execInVolume } from "./storage/volumes/exec.ts";
import { WritingSessions } from "./storage/volumes/sessions.ts";
import { Runtimes } from "./workloads/runtime/list.ts";
import { evictSquatters } from "./workloads/resources/evict-squatters.ts";
import { hasOwnInterface } from "./workloads/runtime/own-interface.ts";
import type { ExecRequest, Execution, Task } from "./workloads/runtime/runtime.ts";
import { lazyBeside, removeLeftBeside } from "./workloads/resources/lazy-beside.ts";
import { logName } from "./workloads/runtime/shim.ts";
import type { StreamEnd } from "./workloads/streams/stream-end.ts";
import { emptyView, ownView } from "./link/view.ts";
import { StoragePools } from "./storage/pools/storage-pools.ts";
import { LazyJobs } from "./storage/backup/lazy-jobs.ts";
import { NodeDatabases } from "./storage/database/node-databases.ts";
import { LazyMoves } from "./storage/migration/lazy-moves.ts";
import type { StoredWork, WorkPorts } from "./workloads/tasks/ports.ts";
import { isLaunched, reasonOf } from "./workloads/tasks/record.ts";
import { Supervisor } from "./workloads/tasks/supervisor.ts";
import { keptArtifactsOf, keptImagesOf, volumeIdsOf, volumesOf } from "./workloads/tasks/view.ts";
import { BridgedMachines } from "./workloads/runtime/vm/bridge/machines.ts";
import { portPolicyInView } from "@aether/core/internal/cluster/cluster/view-key";
import { findExceededLimit, volumeFiguresOf } from "./storage/volumes/limits.ts";

export class NodeWork implements Work {
  readonly names: NodeNames;
  readonly network: LazyNetwork;
  readonly privatePorts: PrivatePorts;
  readonly pools: StoragePools;
  readonly logs: NodeLogs;
  readonly runtimes: Runtimes;
  readonly databases: NodeDatabases;
  readonly #options: NodeWorkOptions;
  readonly #store: TaskStore;
  readonly #findLinks: FindLinks;
  readonly #needs: Needs;
  readonly #risks: Risks;
  readonly meter: Meter;
  readonly #pressure: DiskPressure;
  readonly #resources: Resources;
  readonly #deadman: Deadman;
  readonly #supervisor: Supervisor;
  readonly #volumes: NodeVolumes;
  readonly #jobs: LazyJobs;
  readonly #moves: LazyMoves;
  readonly #bridged: BridgedMachines;
  readonly #metadata: MetadataGuard;
  readonly #migrations: LazyMigrations | undefined;
  readonly listTasks = (): Supervisor["tasks"] => this.#supervisor.tasks;
  readonly refreshSecrets = (task: Task): Promise<void> => this.#resources.refreshSecrets(task);
  readonly #listDiskUsers = () => this.#supervisor.tasks.filter((task) => isWatched(task) && this.runtimes.launcher.runs(task));
  readonly #sessions = new WritingSessions(() => this.#view);
  readonly #figures = volumeFiguresOf(this, () => this.#view);
  #view = emptyView;
  #change: NodeJS.Immediate | undefined;
  #isClosed = false;

  /** The caller must hold the folder's lock. */
  static async open(o: NodeWorkOptions): Promise<NodeWork> {
    await NodeVolumes.mount(o.folder.path);
    const store = new TaskStore(o.folder);
    const runtimes = new Runtimes(o.folder.path);
    await removeLeftBeside(o.folder.path, runtimes);
    const stored = await store.load((id) => runtimes.launcher.remove(store.placeOf(id)));
    const work = new NodeWork(o, store, runtimes, stored);
    await work.#deadman.open(stored.leaseUntil);
    for (const task of work.#supervisor.tasks) await work.ports.adopt(task);
    await work.ports.open();
    await work.network.restore();
    await work.names.open();
    await work.privatePorts.open();
    const filters = [
      work.network,
      work.privatePorts,
      work.#metadata,
      work.names,
      work.#bridged,
      engineRules(o.folder.path, () => work.#supervisor.tasks, o.log),
      watchUserFiles(runtimes.launcher, () => work.#supervisor.tasks),
    ];
    for (const filter of filters) void work.#repeat(everyMs.use, 1, () => filter.check());
    const measure = (): Promise<void> => {
      runtimes.trials.noteRunning(work.#supervisor.tasks);
      return work.meter.measure(work.#supervisor.tasks, work.#view);
    };
    await sleep(firstSampleMs).then(measure);
    void work.#repeat(everyMs.use, 1, measure);
    void work.#repeat(everyMs.folders, restFactor, () => work.checkDiskUse());
    void work.#repeat(everyMs.use, 1, async () => work.pools.check());
    void work.#repeat(everyMs.use, 1, () => work.#volumes.checkLinks());
    void work.#repeat(everyMs.use, 1, () => work.#volumes.maintain());
    void work.#repeat(everyMs.folders, restFactor, () => work.pools.measureFolders());
    void work.#repeat(everyMs.use, pressureRestFactor, () => work.relieveDiskPressure(), work.#pressure.nextPauseMs);
    void work.#repeat(everyMs.logs, restFactor, () => work.logs.applyRetention());
    return work;
  }

  private constructor(options: NodeWorkOptions, store: TaskStore, runtimes: Runtimes, stored: StoredWork) {
    this.#options = options;
    this.#store = store;
    this.runtimes = runtimes;
    this.logs = new NodeLogs(options.folder.path, (id, assignment) => store.label(id, assignment));
    const hasInterfaces = (): boolean => this.#supervisor.tasks.some(hasOwnInterface);
    this.network = new LazyNetwork({ ...options, hasInterfaces, hasTask: (id) => this.#supervisor.recordOf(id) !== undefined });
    const ofRuntimes = { runtimes, launcher: runtimes.launcher, openBeside: lazyBeside(options, runtimes) };
    const supervisor = (): Supervisor => this.#supervisor;
    const ofNode = { ...options, ...ofRuntimes, dataDir: options.folder.path, view: () => this.#view, supervisor };
    this.#findLinks = lazyLinks({ ...ofNode, network: this.network });
    const environmentOf = (task: Task) => this.#resources.environmentOf(task);
    const ofTasks = { ...ofNode, driver: runtimes.driver, tasks: this.listTasks, exec: this.exec.bind(this), environmentOf };
    this.#volumes = new NodeVolumes({ ...ofTasks, privateAddress: () => this.network.sources()?.agent, jobs: () => this.#jobs });
    runtimes.tryNetwork = this.network.tryInterface;
    runtimes.nodeLabels = () => ownView(this.#view, options.node)?.labels ?? {};
    this.#metadata = guardMetadata({ ...ofNode, tasks: this.listTasks });
    this.#needs = buildNeeds(options, this, this.#metadata);
    this.#risks = new Risks({ ...options, labels: runtimes.nodeLabels, things: () => this.#view.things });
    this.meter = new Meter(options.folder.path, runtimes.launcher);
    this.pools = new StoragePools({ ...options, driver: runtimes.driver, volumes: () => volumesOf(this.#view) });
    const foldersOf = async (task: Task) => (await runtimes.of(task)).foldersOf?.(task).catch(() => []) ?? [];
    const protectsDisk = (): boolean => portPolicyInView.entries(this.#view)[0]?.[1].protectsDisk === true;
    this.#pressure = new DiskPressure(options.folder.path, foldersOf, this.#figures, options.memberFolder, protectsDisk);
    this.names = new NodeNames({
      ...ofNode,
      checkInstance,
      network: this.network,
      allowsUnconfined: () => this.#risks.allowsUnconfined,
      setHosts: async (task) => (await (await runtimes.of(task)).setHosts?.(task)) ?? true,
    });
    this.privatePorts = new PrivatePorts({ ...options, tasks: this.listTasks, endpoints: this.names.directory.things });
    const secrets = new TaskSecrets(options);
    runtimes.readLogin = (path) => readRegistryLogin(options, path);
    runtimes.keptImages = () => keptImagesOf(this.#view);
    this.#resources = this.#buildResources(secrets);
    this.#deadman = new Deadman({ ...ofNode, setting: options.watchdog ?? "off" });
    runtimes.launcher.guardOf = this.#deadman.guardOf;
    this.databases = new NodeDatabases(ofTasks);
    this.#jobs = new LazyJobs({
      ...ofTasks,
      ...this.#volumes.sources,
      databases: this.databases,
      fillCommand: (task, command) => this.fillCommand(task, command),
      logFile: (id) => this.logFile(id),
    });
    this.#moves = new LazyMoves({ ...ofNode, ...this.#volumes.sources, tasks: () => this.#supervisor.tasks });
    this.#migrations = options.link && this.#openMigrations(options.link, stored);
    this.#bridged = new BridgedMachines(ofNode);
    this.#supervisor = new Supervisor(this.#buildWorkPorts(secrets), stored);
  }

  #buildResources(secrets: TaskSecrets): Resources {
    const options = this.#options;
    const { runtimes } = this;
    return new Resources({
      ...options,
      names: this.names,
      privatePorts: this.privatePorts,
      linksOf: this.#findLinks,
      store: this.#store,
      runtimes,
      secrets,
      holds: new PortHolds(options),
      earlierPaths: () => this.#supervisor.earlierPaths,
      dataDir: options.folder.path,
      view: () => this.#view,
      ...this.#volumes.sources,
      fetchArtifact: (digest, signal) => options.artifacts.fetch(digest, signal),
      lackOf: (need) => this.#needs.lackOf(need),
      checkRelease: (release, signal) => this.databases.checkRelease(release, signal),
      findRefusal: async (assignment) =>
        (await this.#risks.findRefusal(assignment, (need) => this.#needs.lackOf(need))) ??
        findExceededLimit(this.#figures, assignment) ??
        this.#pressure.findRefusal(assignment, this.#listDiskUsers),
      evictSquatters: (template) => evictSquatters(template, this.#supervisor, runtimes.launcher),
    });
  }

  #buildWorkPorts(secrets: TaskSecrets): WorkPorts {
    return {
      ...this.#options,
      quietStartMs: 2_000,
      deadman: this.#deadman,
      store: this.#store,
      resources: this.#resources,
      secrets: this.#resources,
      findAwaitedDisk: this.#volumes.sources.findAwaitedDisk,
      runtimeOf: this.runtimes.of,
      linksOf: this.#findLinks,
      checkHealth: (task, signal, kind) =>
        checkHealth(
          this.network.withSource(this.#bridged.locate(task)),
          async (command) => this.exec(task.id, { command: await this.fillCommand(task, command) }),
          signal,
          kind,
          secrets,
        ),
      flushLogs: this.databases.flushBeforeStop,
      unblockDatabases: this.databases.unblockStart,
      runHook: (task, hook, signal) => runHook(this, task, hook, signal),
      onChange: () => {
        this.#jobs.tasksChanged();
        this.#migrations?.tasksChanged();
        this.names.directory.forget();
        clearImmediate(this.#change);
        this.#change = setImmediate(() => {
          this.#bridged.sync();
          this.#metadata.tasksChanged();
          this.#options.onChange();
        });
      },
    };
  }

  get ports(): PortClaims {
    return this.#resources.ports;
  }

  obey(orders: Orders): void {
    this.#view = orders.view;
    this.network.obey(orders);
    this.names.obey(orders);
    this.logs.obey(orders);
    this.privatePorts.obey(orders.view);
    this.#metadata.viewChanged();
    const leaseCounts = this.#deadman.renew(orders.leaseUntil, ownView(orders.view, this.#options.node)?.watchdog);
    const view = this.#migrations?.take(orders) ?? orders.view;
    this.#supervisor.obey({ ...orders, view, leaseUntil: leaseCounts ? orders.leaseUntil : 0 });
    this.#migrations?.tasksChanged();
    this.#volumes.obey(orders);
    this.#jobs.obey(orders);
    this.#sessions.endForMigrations();
    this.#moves.obey(orders);
    this.#bridged.sync();
    if (orders.settled) this.#options.artifacts.keepOnly(keptArtifactsOf(view, this.#supervisor.tasks));
  }

  takeBroadcast(changes: Changes): void {
    this.names.take(changes);
    this.privatePorts.take(changes);
    // A start may wait for a service that has just become ready. Its own poll would cost up to a second for each link of a chain.
    this.#supervisor.wakeStarting();
  }

  observe(): ReturnType<Work["observe"]> {
    const ofTasks = this.#supervisor.observe();
    const seen = this.#migrations?.addTo(ofTasks) ?? ofTasks;
    const ofVolumes = { ...this.#volumes.states, ...this.#jobs.states, ...this.#moves.states };
    const states = { ...ofVolumes, ...this.network.states, ...this.#bridged.amendReports(seen.states) };
    return { ...seen, ...this.#deadman.report, ...this.#volumes.report, poolFaults: this.pools.faults, states };
  }

  copyVolume(end: StreamEnd, order: CopyOrder): Promise<void> {
    return this.#volumes.replicator.serve(end, order);
  }

  acceptMigration(ws: WebSocket, order: MigrationOrder): void {
    if (!this.#moves.accept(ws, order.migration)) this.#migrations?.accept(ws, order);
  }

  bid(announcement: Announcement, withinMs: number): Promise<BidAnswer> {
    const parts = { needs: this.#needs, risks: this.#risks, meter: this.meter, pools: this.pools };
    return answerAuction({ ...this.#options, ...parts, view: () => this.#view }, announcement, withinMs);
  }

  cpuOf(workloads: readonly string[]): CpuAnswer {
    return this.meter.cpuOf(this.#supervisor.tasks.filter(({ workload }) => workloads.includes(workload)));
  }

  usageOf(workloads: readonly string[] | null): ReturnType<Meter["usageOf"]> {
    const { tasks } = this.#supervisor;
    return this.meter.usageOf(workloads === null ? tasks : tasks.filter(({ workload }) => workloads.includes(workload)), tasks);
  }

  /** The file appears with the first start. */
  logFile(id: string): string | undefined {
    return this.#supervisor.recordOf(id) && join(this.#store.placeOf(id).folder, logName);
  }

  fillCommand(task: Task, command: readonly string[]): Promise<readonly string[]> {
    return this.#resources.fillCommand(task, command);
  }

  async exec(id: string, request: ExecRequest): Promise<Execution> {
    const task = this.#runningTask(id);
    const inputs = { environment: await this.#resources.environmentOf(task), files: [], userData: undefined };
    return this.#sessions.add(await (await this.runtimes.of(task)).exec(task, inputs, request), volumeIdsOf(task));
  }

  async openScreen(id: string): Promise<Duplex> {
    const task = this.#runningTask(id);
    const screen = await (await this.runtimes.of(task)).openScreen?.(task);
    if (screen === undefined) throw new Error("the instance has no screen");
    return screen;
  }

  locate(id: string): Task {
    return this.network.withSource(this.#bridged.locate(this.#runningTask(id)));
  }

  async execInVolume(volume: VolumeAccess, command: readonly string[]): Promise<Execution> {
    const session = await execInVolume(
      { node: this.#options.node, dataDir: this.#options.folder.path, runtimes: this.runtimes, view: () => this.#view },
      volume,
      command,
    );
    return this.#sessions.add(session, volume.writes ? [volume.id] : []);
  }

  readBackup(request: BackupRequest): Promise<Execution> {
    return this.#jobs.readBackup(request);
  }

  async checkDiskUse(): Promise<void> {
    for (const { task, bytes } of await this.meter.measureFolders(this.#supervisor.tasks, this.#view))
      this.#supervisor.evict(task.id, overReservation(bytes));
    for (const task of this.#listDiskUsers()) {
      const message = findExceededLimit(this.#figures, task);
      if (message !== null) this.#supervisor.evict(task.id, { why: "no-room", message, tag: "no-room" });
    }
  }

  async relieveDiskPressure(): Promise<void> {
    for (const { task, why: message, isForVolume } of await this.#pressure.findEvictions(this.#listDiskUsers())) {
      this.#supervisor.evict(task.id, isForVolume ? { why: "no-room", message, tag: "no-room" } : { why: "evicted", message });
      // Its own grace period could be long enough to fill the rest.
      await (await this.runtimes.of(task)).stop(task, Math.min(task.template.stop.graceMs, pressureGraceMs));
    }
  }

  /** The workloads keep running. A step that does not end within `closeMs` is left for the next agent to repeat. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#bridged.close();
    await Promise.race([
      Promise.all(
        [this.#supervisor, this.#volumes, this.#jobs, this.#moves, this.#migrations].map(async (part) => part?.close()),
      ),
      sleep(closeMs, undefined, { ref: false }),
    ]);
    await Promise.all([this.#deadman, this.names, this.privatePorts, this.#metadata, this.network].map((part) => part.close()));
    await this.ports.close();
  }

  #runningTask(id: string): Task {
    const record = this.#supervisor.recordOf(id);
    if (!record?.task || !isLaunched(record)) throw new Error("the instance does not run at the moment");
    return record.task;
  }

  #openMigrations(link: MigrationLink, { records }: StoredWork): LazyMigrations {
    const { runtimes } = this;
    const ports = {
      ...this.#options,
      inherited: new Set(records.filter(isLaunched).map(({ id }) => id)),
      tasks: () => this.#supervisor.tasks,
      recordOf: (id: string) => this.#supervisor.recordOf(id),
    };
    const ofNode = { ...this.#options, link, dataDir: this.#options.folder.path, runtimes, launcher: runtimes.launcher };
    const ofDriver = { ...ofNode, view: () => this.#view, ...this.#volumes.sources };
    return openMigrations(ports, { ...ofDriver, linksOf: this.#findLinks }, (orders) => this.obey(orders));
  }

  #repeat(pauseMs: number, rest: number, measure: () => Promise<void>, nextPauseMs?: () => number): Promise<void> {
    const task = () => measure().catch((error: unknown) => this.#options.log.warn("not-measured", { why: reasonOf(error) }));
    return repeat(pauseMs, rest, task, () => this.#isClosed, nextPauseMs);
  }
}
