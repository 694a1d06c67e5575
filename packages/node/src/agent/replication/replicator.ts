/** Plays this node's part for each replicated volume of its view: primary, replica, or neither any more. One step at a time for a volume. */
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { compareEpochs } from "@aether/core/kernel/view";
import type { HolderReport } from "@aether/core/volume/commands";
import type { CopyOrder, Holders, VolumeOrder } from "@aether/core/volume/order";
import type { AgentPorts } from "../ports.ts";
import { claimEpoch, markOf, namesOf } from "../runtime/disks/epoch-mark.ts";
import { replicaFolder, volumeFolder } from "../runtime/disks/folder.ts";
import type { Launcher } from "../runtime/launcher.ts";
import { removeTree } from "../runtime/remove-tree.ts";
import type { Task } from "../runtime/runtime.ts";
import type { StreamEnd } from "../streams/stream-end.ts";
import { reasonOf } from "../work/record.ts";
import { volumeIdsOf } from "../work/view.ts";
import { thaw } from "./pause.ts";
import { receiveCopy } from "./receive.ts";
import { Records } from "./records.ts";
import { sendCopy } from "./send.ts";
import { setAside, unpack } from "./unpack.ts";

export interface ReplicatorOptions extends Pick<AgentPorts, "log"> {
  readonly node: string;
  readonly dataDir: string;
  readonly launcher: Pick<Launcher, "locate">;
  readonly tasks: () => readonly Task[];
  readonly onChange: () => void;
}

/** It lasts as long as its order's index. */
interface Part {
  readonly index: number;
  readonly over: AbortController;
  holders: Holders;
  report?: HolderReport;
  fault?: string;
  copy?: AbortController;
}

const lookMs = 2_000;
const leftoversMax = 8;

export class Replicator {
  readonly #o: ReplicatorOptions;
  readonly #parts = new Map<string, Part>();
  readonly #steps = new Map<string, Promise<unknown>>();
  readonly #timer = setInterval(() => this.#lookAgain(), lookMs).unref();

  constructor(options: ReplicatorOptions) {
    this.#o = options;
  }

  obey(orders: ReadonlyMap<string, VolumeOrder>): void {
    for (const [id, { index, over }] of this.#parts) {
      if (orders.get(id)?.index === index && orders.get(id)?.holders !== undefined) continue;
      over.abort(new Error("the volume's order has changed"));
      this.#parts.delete(id);
    }
    for (const [id, { wanted, index, holders }] of orders) {
      if (wanted !== "kept" || holders === undefined) continue;
      const known = this.#parts.get(id);
      const part = Object.assign(known ?? { index, over: new AbortController() }, { holders });
      this.#parts.set(id, part);
      if (known === undefined) this.#settle(id, part);
    }
  }

  /** Receipts by thing. */
  get states(): Readonly<Record<string, HolderReport>> {
    return Object.fromEntries([...this.#parts].flatMap(([id, { report }]) => (report ? [[`volume/${id}`, report]] : [])));
  }

  /** Resolves after the volume's steps under way. */
  idle = (id: string): Promise<void> => this.#inTurn(id, () => Promise.resolve());

  async close(): Promise<void> {
    clearInterval(this.#timer);
    this.obey(new Map());
    await Promise.allSettled(this.#steps.values());
  }

  /** One end of a copy. */
  async serve(end: StreamEnd, { t, volume: id, index, maxPauseMs }: CopyOrder): Promise<void> {
    const part = this.#parts.get(id);
    if (
      part?.index !== index ||
      part.holders.promoting ||
      part.holders[t === "volume-send" ? "primary" : "replica"] !== this.#o.node
    )
      throw new Error("its view gives it no such part in this copy");
    part.copy?.abort(new Error("another copy has begun"));
    const copy = (part.copy = new AbortController());
    void end.closed.then(() => copy.abort());
    const signal = AbortSignal.any([part.over.signal, copy.signal]);
    const [records, folder] = [new Records(end, signal), volumeFolder(this.#o.dataDir, id)];
    end.send({ t: "opened" });
    await this.#inTurn(id, async () => {
      signal.throwIfAborted();
      if (t === "volume-receive") return receiveCopy(records, folder);
      const writer = () => this.#writers(id).find(({ pid }) => pid !== undefined);
      end.send({ t: "copied", ...(await sendCopy(records, { folder, maxPauseMs, writer }, signal)) });
    });
    // The primary has the last word.
    if (t === "volume-receive") await end.closed;
  }

  /** A task may have ended, or an operator may have deleted a leftover. */
  #lookAgain(): void {
    for (const [id, part] of this.#parts) if (part.report?.leftovers.length !== 0 && !this.#steps.has(id)) this.#settle(id, part);
  }

  #settle(id: string, part: Part): void {
    this.#inTurn(id, async () => {
      const report = part.over.signal.aborted ? undefined : await this.#arrange(id, part);
      if (report === undefined || isDeepStrictEqual(report, part.report)) return;
      part.report = report;
      this.#o.onChange();
    }).catch((error: unknown) => {
      if (part.fault !== reasonOf(error)) this.#o.log.warn("volume-stuck", { volume: id, why: reasonOf(error) });
      part.fault = reasonOf(error);
    });
  }

  /** Undefined while a task has data that is not the primary's any more. */
  async #arrange(id: string, { index, holders, over, report }: Part): Promise<HolderReport | undefined> {
    const { node, dataDir } = this.#o;
    const [place, isReplica, { promoted }] = [volumeFolder(dataDir, id), holders.replica === node, holders];
    let unpacked = report?.unpacked;
    if (report === undefined) this.#writers(id).forEach(thaw);
    if (holders.primary === node) {
      if (promoted !== null && existsSync(place)) {
        if (compareEpochs(await markOf(place), promoted) < 0) await claimEpoch(place, promoted);
        await removeTree(replicaFolder(place));
      }
    } else if (this.#writers(id).length > 0) return undefined;
    else if (isReplica && holders.promoting)
      unpacked ??= await unpack(place, index, over.signal).then(
        () => true as const,
        (error: unknown) => ({ fault: reasonOf(error) }),
      );
    else {
      await setAside(place);
      if (!isReplica && holders.superseded) await removeTree(replicaFolder(place));
    }
    const paths = (await namesOf(dirname(place))).toSorted().map((name) => join(dirname(place), name));
    const leftovers = paths.filter((path) => path.startsWith(`${place}@aside-`) || (!isReplica && path === replicaFolder(place)));
    return { index, leftovers: leftovers.slice(-leftoversMax), ...(unpacked && { unpacked }) };
  }

  #writers(id: string) {
    return this.#o.tasks().flatMap((task) => (volumeIdsOf(task).includes(id) ? this.#o.launcher.locate(task) : []));
  }

  #inTurn(id: string, step: () => Promise<void>): Promise<void> {
    const done: Promise<void> = (this.#steps.get(id) ?? Promise.resolve()).then(step, step).finally(() => {
      if (this.#steps.get(id) === done) this.#steps.delete(id);
    });
    this.#steps.set(id, done);
    return done;
  }
}
