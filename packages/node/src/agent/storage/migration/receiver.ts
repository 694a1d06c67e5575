/**
 * The target's end of the connections. Each begins with a line of JSON from the source, and one in answer.
 * Invariant: one request writes at a time, and none after the note `complete`.
 */
import type { Duplex } from "node:stream";
import { reasonOf } from "../../workloads/tasks/record.ts";
import { readLine, writeLine } from "./links.ts";
import { syncContent, type Content, type Site } from "./site.ts";
import { measureTree, receiveContent } from "./transfer.ts";

export type Request =
  | { readonly t: "ask"; readonly volume?: string }
  /** The volume's bytes follow the answer. `isResumed`: the source does not know what the target has. */
  | ({ readonly t: "copy"; readonly volume: string; readonly since: number; readonly isResumed: boolean } & Omit<Content, "path">)
  /** The `copy` before it has sent this snapshot's content, which has this checksum. */
  | { readonly t: "snapshot"; readonly volume: string; readonly name: string; readonly digest: string }
  /** Each volume has had its `copy`. */
  | { readonly t: "end"; readonly isLast: boolean };

export interface Answer {
  /** Why the request is refused. */
  readonly refusal?: string;
  /** To `ask`: it has had the last pass; and why the last `copy` has failed here. */
  readonly isComplete?: boolean;
  readonly fault?: string;
  /** To `ask` with a volume: the snapshots that the target has of it. */
  readonly snapshots?: readonly string[];
  /** To `copy`: what an earlier pass has left of a tree. */
  readonly heldBytes?: number;
}

export class Receiver {
  readonly #migration: string;
  readonly #sites: readonly Site[];
  readonly #signal: AbortSignal;
  readonly #complete = Promise.withResolvers<void>();
  /** The volumes whose newest `copy` has ended well, since the last `end`. */
  readonly #copied = new Set<string>();
  #isComplete = false;
  #fault = "";
  #current = { over: new AbortController(), ended: Promise.resolve() };

  constructor(migration: string, sites: readonly Site[], isComplete: boolean, signal: AbortSignal) {
    this.#migration = migration;
    this.#sites = sites;
    this.#isComplete = isComplete;
    this.#signal = signal;
    if (isComplete) this.#complete.resolve();
    // It rejects only when nothing writes any more, so that the copy can be deleted.
    signal.addEventListener("abort", () => void this.#current.ended.then(() => this.#complete.reject(signal.reason)));
    this.#complete.promise.catch(() => undefined);
  }

  get completed(): Promise<void> {
    return this.#complete.promise;
  }

  readonly take = (connection: Duplex): void => {
    const over = new AbortController();
    const signal = AbortSignal.any([this.#signal, over.signal]);
    connection.on("error", () => undefined).once("close", () => over.abort(new Error("the connection broke off")));
    void this.#serve(connection, over, signal)
      .catch((error: unknown) => writeLine(connection, { refusal: reasonOf(error) }))
      .finally(() => connection.unpipe().end().resume());
  };

  async #serve(connection: Duplex, over: AbortController, signal: AbortSignal): Promise<void> {
    const request = JSON.parse(await readLine(connection, signal)) as Request;
    if (request.t === "ask") {
      const snapshots = request.volume === undefined ? undefined : await this.#siteOf(request.volume).listSnapshots();
      return writeLine(connection, { isComplete: this.#isComplete, fault: this.#fault, snapshots });
    }
    // The source asks one thing at a time, so an earlier request is of an agent that has died.
    const earlier = this.#current;
    earlier.over.abort(new Error("another connection has taken over"));
    const work = earlier.ended.then(() => {
      signal.throwIfAborted();
      if (this.#isComplete) throw new Error("the copy is complete");
      if (request.t === "snapshot") return this.#takeSnapshot(request, connection, signal);
      return request.t === "copy" ? this.#copy(request, connection, signal) : this.#end(request.isLast, connection, signal);
    });
    this.#current = { over, ended: work.catch(() => undefined).finally(() => over.abort()) };
    await work;
  }

  async #copy(request: Extract<Request, { t: "copy" }>, connection: Duplex, signal: AbortSignal): Promise<void> {
    const { volume, bytes, since, isResumed } = request;
    const site = this.#siteOf(volume);
    if (![bytes, since].every(Number.isSafeInteger)) throw new Error("the request has no valid size or time");
    this.#copied.delete(volume);
    this.#fault = "";
    const content = await site.prepare({ shape: request.shape === "disk" ? "disk" : "tree", bytes });
    writeLine(connection, {
      heldBytes: isResumed && content.shape === "tree" ? await measureTree(content.path, undefined, signal) : 0,
    });
    await receiveContent(site, content, since, connection, signal).then(
      () => this.#copied.add(volume),
      (error: unknown) => (this.#fault = reasonOf(error)),
    );
  }

  async #takeSnapshot({ volume, name, digest }: Extract<Request, { t: "snapshot" }>, connection: Duplex, signal: AbortSignal) {
    if (!this.#copied.delete(volume)) throw new Error(this.#fault || `it has not had the content of snapshot ${name}`);
    await this.#siteOf(volume).takeSnapshot(name, digest, signal);
    writeLine(connection, {});
  }

  #siteOf(volume: string): Site {
    const site = this.#sites.find((each) => each.volume.id === volume);
    if (site === undefined) throw new Error("this is no volume of the migration");
    return site;
  }

  async #end(isLast: boolean, connection: Duplex, signal: AbortSignal): Promise<void> {
    if (this.#copied.size < this.#sites.length) throw new Error(this.#fault || "it has not had all volumes");
    this.#copied.clear();
    const contents = await Promise.all(this.#sites.map((site) => site.content()));
    const digests = isLast ? [] : this.#sites.map((site) => site.digest("now", signal));
    // After a power cut the note must not stand for data that is lost.
    await Promise.all([...contents.map((content) => syncContent(content, signal)), ...digests]);
    if (isLast) {
      this.#isComplete = true;
      await this.#sites[0]?.notes.set("complete", this.#migration).then(this.#complete.resolve, this.#complete.reject);
    }
    writeLine(connection, {});
  }
}
