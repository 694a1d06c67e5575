/** The work of two nodes in this process, with one machine. The test plays the log, so it can hold a migration in any phase. */
import { createPublicKey } from "node:crypto";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { MigrationPhase, MigrationReceipt, MigrationView } from "@aether/core/internal/migration/vm/protocol";
import type { Assignment } from "@aether/core/internal/workloads/placement/assignment";
import type { MachineRecord } from "@aether/core/internal/workloads/placement/machine-record";
import type { PlacementReport } from "@aether/core/internal/workloads/placement/report";
import { isShared, storageOf, volumeIdOf } from "@aether/core/internal/workloads/spec/storage";
import { text } from "node:stream/consumers";
import { expect } from "vitest";
import { makeOwnKey, type OwnKey } from "../../../../base/pki/self-signed.ts";
import { agentFolder } from "../../../../cluster/configuration/agent-folder.ts";
import { bootClock } from "../../../boot-clock.ts";
import { keyDigest } from "../../../link/keys.ts";
import { NodeWork } from "../../../node-work.ts";
import { endWork } from "../../resources/end-work.ts";
import { Launcher, runPath } from "../../runtime/launcher.ts";
import { bootId } from "../../runtime/processes.ts";
import { askMonitor } from "../../runtime/vm/qmp.ts";
import { imageFiles } from "../../runtime/vm/testing/guests.ts";

export const patience = { timeout: 100_000, interval: 50 };
const clock = bootClock();

export class TestNode {
  readonly dataDir = mkdtempSync(join(tmpdir(), "aether-migration-"));
  readonly name: string;
  readonly warnings: string[] = [];
  things: Record<string, unknown> = {};
  hasLease = true;
  work!: NodeWork;
  #own!: OwnKey;
  #renewing: NodeJS.Timeout | undefined;

  constructor(name: string) {
    this.name = name;
  }

  get key(): string {
    return keyDigest(createPublicKey(this.#own.publicKey));
  }

  /** Starts its agent, or the next one. */
  async start(): Promise<void> {
    clearInterval(this.#renewing);
    await this.work?.close();
    this.#own ??= await makeOwnKey(this.name);
    this.work = await NodeWork.open({
      node: this.name,
      key: this.#own.key,
      boot: bootId(),
      clock,
      upstreams: [],
      log: { info: () => undefined, warn: (event, fields) => void this.warnings.push(`${event} ${JSON.stringify(fields)}`) },
      folder: agentFolder(this.dataDir),
      artifacts: { fetch: async (digest) => imageFiles[digest] ?? "", keepOnly: () => undefined },
      address: async () => "127.0.0.1",
      sensors: () => ({ temperatures: "unknown", wear: "unknown" }),
      link: { certificate: () => this.#own.certificate, dialMember: () => Promise.reject(new Error("there is no member")) },
      onChange: () => undefined,
    });
    this.show();
    this.#renewing = setInterval(() => this.show(), 2_000);
  }

  /** `undefined` takes a thing out of the view. */
  show(changes: Record<string, unknown> = {}): void {
    this.things = Object.fromEntries(Object.entries({ ...this.things, ...changes }).filter(([, thing]) => thing !== undefined));
    const view = { epoch: { generation: 1, index: 1 }, things: this.things, refused: [], level: 9 };
    this.work.obey({ view, carries: true, settled: true, leaseUntil: this.hasLease ? clock.now() + 15_000 : clock.now() });
  }

  report = (placement: string) => this.work.observe().states[`placement/${placement}`] as PlacementReport | undefined;
  receipt = (migration: string) => this.work.observe().states[`migration/${migration}`] as MigrationReceipt | undefined;
  placeOf = (id: string) => ({ id, folder: join(this.dataDir, "tasks", id) });
  kill = (placement: string): Promise<void> => new Launcher(this.dataDir).stop(this.placeOf(placement), "SIGKILL", 0);

  /** QEMU's state of the guest, or "gone". */
  async stateOf(placement: string): Promise<string> {
    const answer = await askMonitor(runPath(this.placeOf(placement)), "query-status", AbortSignal.timeout(30_000)).catch(
      () => null,
    );
    return (answer as { readonly status: string } | null)?.status ?? "gone";
  }

  async untilState(migration: string, state: MigrationReceipt["state"]): Promise<MigrationReceipt> {
    const seen = () => this.receipt(migration);
    await expect
      .poll(() => [seen()?.state, this.warnings], patience)
      .toSatisfy(([now]: [string]) => now === state || (now === "failed" && state !== "released"));
    expect(seen()).toMatchObject({ state });
    return seen() as MigrationReceipt;
  }

  async dispose(): Promise<void> {
    clearInterval(this.#renewing);
    await this.work.close();
    await endWork(agentFolder(this.dataDir), "remove");
    rmSync(this.dataDir, { recursive: true, force: true });
  }
}

export class TwoNodes {
  /** `home` has the machine. */
  home = new TestNode("a");
  other = new TestNode("b");
  placement = "web.0.0";
  /** Of the newest migration. */
  id = "";
  view!: MigrationView;
  #assignment: Assignment;
  #index = 1;

  constructor(assignment: Assignment) {
    this.#assignment = assignment;
  }

  async start(): Promise<void> {
    await Promise.all([this.home.start(), this.other.start()]);
    this.home.show({ [`placement/${this.placement}`]: this.#assignment });
  }

  async machine(): Promise<MachineRecord> {
    await expect.poll(() => this.home.report(this.placement), patience).toHaveProperty("machine");
    return this.home.report(this.placement)?.machine as MachineRecord;
  }

  /** Runs a script in the guest. */
  async run(script: string): Promise<string> {
    const { stdin, stdout, stderr } = await this.home.work.exec(this.placement, { command: ["sh", "-c", script] });
    stdin.end();
    return (await Promise.all([text(stdout), text(stderr)])).join("").trim();
  }

  async begin(changes: Partial<MigrationView> = {}): Promise<void> {
    const { home, other } = this;
    const index = ++this.#index;
    const local = this.#assignment.template.volumes.filter(({ driver }) => !isShared(driver));
    this.id = `m${index}`;
    this.#show({
      phase: "preparing",
      source: { node: home.name, key: home.key, placement: this.placement, facts: null },
      target: { node: other.name, key: other.key, placement: `web.0.${index}`, facts: null },
      assignment: { ...this.#assignment, index },
      machine: await this.machine(),
      volumes: local.map((entry) => ({ ...storageOf(entry), id: volumeIdOf("web", "0", entry) })),
      limits: { pauseMs: 300, bytesPerSecond: null },
      ...changes,
    });
  }

  async transfer(changes: Partial<MigrationView> = {}): Promise<void> {
    await this.begin(changes);
    const { facts } = await this.other.untilState(this.id, "prepared");
    this.#show({ ...this.view, phase: "transferring", target: { ...this.view.target, facts } });
  }

  /** Up to the moment at which the log would commit. */
  async handOver(changes: Partial<MigrationView> = {}): Promise<void> {
    await this.transfer(changes);
    await this.other.untilState(this.id, "received");
  }

  /** Resolves with the receipts of source and target, when both have released the migration. */
  async decide(phase: Extract<MigrationPhase, "committed" | "aborted">): Promise<readonly MigrationReceipt[]> {
    const { home, other, id } = this;
    const ended = { [`migration/${this.id}`]: { ...this.view, phase, assignment: null } };
    if (phase === "committed") {
      this.#assignment = { ...this.#assignment, index: ++this.#index, arrival: { migration: id, wasReady: true } };
      other.show({ ...ended, [`placement/${this.view.target.placement}`]: this.#assignment });
      home.show({ ...ended, [`placement/${this.placement}`]: { wanted: "ended" } });
      this.home = other;
      this.other = home;
      this.placement = this.view.target.placement;
    } else for (const node of [home, other]) node.show(ended);
    const receipts = await Promise.all([home, other].map((node) => node.untilState(id, "released")));
    for (const node of [home, other]) node.show({ [`migration/${id}`]: undefined });
    return receipts;
  }

  dispose = (): Promise<unknown> => Promise.all([this.home.dispose(), this.other.dispose()]);

  #show(view: MigrationView): void {
    this.view = view;
    for (const node of [this.home, this.other]) node.show({ [`migration/${this.id}`]: view });
  }
}
