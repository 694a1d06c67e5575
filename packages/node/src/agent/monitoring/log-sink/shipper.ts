/** Sends a node's logs to the sinks of its view, and stores how far each has got. It needs no member. */
import type { LogSinkReport } from "@aether/core/internal/cluster/agent/events";
import type { LogSinkCheckAnswer, LogSinkCheckQuestion } from "@aether/core/internal/monitoring/log-sink/protocol";
import type { LogSinkRow } from "@aether/core/internal/monitoring/log-sink/state";
import { waitUntil } from "@aether/system/internal/wait";
import { faultText } from "../../../host/sinks/attempts.ts";
import { logSinksFile } from "../../folder.ts";
import type { NodeWorkOptions } from "../../node-work-options.ts";
import { Backlog, type Progress } from "./backlog.ts";
import { Credentials, type CredentialParts } from "./credentials.ts";
import { Shipment, type ShipmentParts } from "./shipment.ts";

export interface ShipperParts extends CredentialParts, Omit<ShipmentParts, "credentials">, Pick<NodeWorkOptions, "onChange"> {}

export type Sinks = ReadonlyMap<string, LogSinkRow>;

/** After a crash, the lines of so many polls are sent again. */
const pollsPerSave = 3;
const viewWaitMs = 3_000;

export class LogShipper {
  readonly #parts: ShipperParts;
  readonly #credentials: Credentials;
  readonly #shipments = new Map<string, Shipment>();
  readonly #timer: NodeJS.Timeout;
  /** What the file held at the start, by sink. */
  #stored = new Map<string, Progress>();
  /** Changes and saves happen one at a time. */
  #queue: Promise<void>;
  /** Both as JSON. */
  #saved = "{}";
  #reported = "[]";

  constructor(parts: ShipperParts, sinks: Sinks) {
    this.#parts = parts;
    this.#credentials = new Credentials(parts);
    this.#queue = this.#load();
    this.follow(sinks);
    this.#timer = setInterval(() => this.#record(), pollsPerSave * parts.pollMs).unref();
  }

  get reports(): readonly LogSinkReport[] {
    return [...this.#shipments.values()].flatMap(({ report }) => report ?? []);
  }

  follow(sinks: Sinks): void {
    this.#queue = this.#queue.then(() => this.#apply(sinks));
  }

  async check({ name, revision }: LogSinkCheckQuestion): Promise<LogSinkCheckAnswer> {
    const isTold = (): boolean => (this.#shipments.get(name)?.row.revision ?? -1) >= revision;
    const shipment = (await waitUntil(isTold, viewWaitMs)) ? this.#shipments.get(name) : undefined;
    if (shipment === undefined) return { fault: "the node has not been told of the sink yet" };
    return { fault: await shipment.check().then(() => null, faultText) };
  }

  async close(): Promise<void> {
    clearInterval(this.#timer);
    await this.#queue;
    await Promise.all([...this.#shipments.values()].map((shipment) => shipment.stop()));
    await this.#save();
  }

  /** Without the file, all that the node keeps is sent again. */
  async #load(): Promise<void> {
    const { folder, log } = this.#parts;
    try {
      const stored = (await folder.read<Record<string, Progress>>(logSinksFile)) ?? {};
      this.#stored = new Map(Object.entries(stored));
      this.#saved = JSON.stringify(stored);
    } catch (error) {
      log.warn("log-sink-cursors-lost", { why: faultText(error) });
    }
  }

  async #apply(sinks: Sinks): Promise<void> {
    for (const [name, shipment] of this.#shipments) {
      if (sinks.get(name)?.revision !== shipment.row.revision) await shipment.stop();
      if (!sinks.has(name)) this.#shipments.delete(name);
    }
    for (const [name, row] of sinks) {
      const before = this.#shipments.get(name);
      if (before?.row.revision === row.revision) continue;
      const known = before?.backlog.progress ?? this.#stored.get(name);
      const fresh = { created: row.created, beganAtMs: Date.now(), gapAtMs: null, positions: {} };
      const backlog = new Backlog(this.#parts.folder.path, known?.created === row.created ? known : fresh);
      this.#shipments.set(name, new Shipment({ ...this.#parts, credentials: this.#credentials }, name, row, backlog));
    }
    this.#stored.clear();
    const headers = [...sinks.values()].flatMap(({ spec: { target } }) => (target.type === "otlp" ? target.headers : []));
    await this.#credentials.keepOnly(headers.map(({ value }) => value));
  }

  #record(): void {
    this.#queue = this.#queue.then(() => this.#save());
    const reports = JSON.stringify(this.reports);
    if (reports !== this.#reported) this.#parts.onChange();
    this.#reported = reports;
  }

  async #save(): Promise<void> {
    const progress = Object.fromEntries(Array.from(this.#shipments, ([name, { backlog }]) => [name, backlog.progress]));
    const text = JSON.stringify(progress);
    if (text === this.#saved) return;
    try {
      await this.#parts.folder.save(logSinksFile, progress);
      this.#saved = text;
    } catch {
      // A full disk has a warning of its own. Older cursors only send lines twice.
    }
  }
}
