/**
 * Replication by incremental streams of zfs-send(8). A snapshot is one moment, so the instance is never paused.
 * Beside the volume's own dataset there may be `replica` (the copy), `incoming` (a full stream that is being received) and `aside-TIME` (a
 * former primary's data).
 * The records of a copy are: `have` from the replica, with the GUID of its newest snapshot; `draft` from the primary, which says whether the
 * stream is full or incremental; the stream as `chunk`s; and `done` from each side.
 */
import { spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { pipeline } from "node:stream/promises";
import { succeeds } from "@aether/core/internal/kernel/succeeds";
import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import { syncFolder } from "@aether/system/internal/durable-file";
import { replicaFolder } from "../drivers/folder.ts";
import { hidePartitions, property, whenIdle, zfs, type ZfsDriver } from "../drivers/zfs.ts";
import { removeTree } from "../../workloads/runtime/remove-tree.ts";
import { lastWords, toolEnvironment } from "../../workloads/runtime/tool.ts";
import type { Mirror, Source } from "./mirror.ts";
import type { Records } from "./records.ts";
import { timeText } from "../drivers/content.ts";

/** The prefix of the snapshots that are sent. No operator's snapshot has an underscore. */
const prefix = "aether_copy_";

/** A stream's first record says what it holds: `drr_begin.drr_type` of zfs_ioctl.h, in the sender's byte order. 3 is DMU_OST_ZVOL. */
const typeAt = 32;
const holdsZvol = (head: Buffer): boolean =>
  head.length >= typeAt + 4 && [head.readUInt32LE(typeAt), head.readUInt32BE(typeAt)].includes(3);

export class ZfsMirror implements Mirror {
  readonly place: string;
  readonly #id: string;
  readonly #driver: ZfsDriver;
  readonly #datasetOf: (role?: string) => string;

  constructor(place: string, id: string, driver: ZfsDriver) {
    this.place = place;
    this.#id = id;
    this.#driver = driver;
    this.#datasetOf = (role) => driver.datasetOf(id, role);
  }

  hasData = (): Promise<boolean> => this.#exists();

  async send(records: Records, _source: Source, signal: AbortSignal) {
    const dataset = this.#datasetOf();
    const guid = (await records.read("have")).content.toString();
    const base = (await this.#sentPoints()).find((each) => each.guid === guid)?.name;
    await this.#forgetAllBut(base);
    const snapshot = `${dataset}@${prefix}${timeText()}`;
    await zfs("snapshot", snapshot);
    // A bookmark is as good a base for the next stream, and holds no blocks while the replica is away. An old pool may lack the feature.
    const isMarked = await succeeds(zfs("bookmark", snapshot, snapshot.replace("@", "#")));
    try {
      await this.#sendStream(records, base, snapshot, signal);
      await this.#forgetAllBut(snapshot, snapshot.replace("@", "#"));
      return { afterMs: 0, bytes: Number(await property("referenced", snapshot)) };
    } finally {
      if (isMarked) await whenIdle("destroy", snapshot);
    }
  }

  async #sendStream(records: Records, base: string | undefined, snapshot: string, signal: AbortSignal): Promise<void> {
    if (await this.#exists("restored")) throw new Error("the volume is being restored");
    await records.write("draft", base === undefined ? "full" : "incremental");
    // No -I and no -R: they take the kernel's dmu_send_obj, which damages encrypted snapshots before 2.2.8 and 2.3.3 (OpenZFS issue 12014).
    await withZfs(["send", ...(base === undefined ? [] : ["-i", base]), snapshot], signal, async ({ stdout }) => {
      for await (const bytes of stdout) await records.write("chunk", bytes as Buffer);
    });
    await records.write("done");
    await records.read("done");
  }

  /** The primary's bookmarks and snapshots of earlier streams, by their whole names. The bookmarks come first. */
  async #sentPoints(): Promise<readonly { readonly name: string; readonly guid: string }[]> {
    const table = await zfs("list", "-Hp", "-o", "name,guid", "-t", "bookmark,snapshot", "-d", "1", this.#datasetOf());
    const rows = table.split("\n").map((line) => line.split("\t"));
    return ["#", "@"].flatMap((sign) =>
      rows.flatMap(([name = "", guid = ""]) => (name.includes(`${sign}${prefix}`) ? { name, guid } : [])),
    );
  }

  async #forgetAllBut(...kept: readonly (string | undefined)[]): Promise<void> {
    for (const { name } of await this.#sentPoints()) if (!kept.includes(name)) await whenIdle("destroy", name);
  }

  /**
   * ZFS commits a stream whole or not at all. A full stream goes to `incoming`, so that the earlier copy stays until the new one is
   * complete.
   */
  async receive(records: Records, signal: AbortSignal): Promise<void> {
    const replica = this.#datasetOf("replica");
    await this.#adoptIncoming();
    await records.write("have", (await this.#driver.snapshotsOf(replica)).at(-1)?.guid);
    const isFull = (await records.read("draft")).content.toString() === "full";
    if (isFull && (await this.#exists("replica"))) await this.#expectRoomForTwo();
    // Read enough of the stream to tell whether it holds a zvol.
    let head = Buffer.alloc(0);
    let next = await records.read("chunk", "done");
    for (; next.type === "chunk" && head.length < typeAt + 4; next = await records.read("chunk", "done"))
      head = Buffer.concat([head, next.content]);
    async function* chunks(): AsyncIterable<Buffer> {
      yield head;
      for (; next.type === "chunk"; next = await records.read("chunk", "done")) yield next.content;
    }
    // A plain stream carries no properties, so a new zvol gets its own here.
    const target = isFull ? [...(holdsZvol(head) ? hidePartitions : []), this.#datasetOf("incoming")] : [replica];
    await withZfs(["receive", "-u", "-F", ...target], signal, ({ stdin }) => pipeline(chunks(), stdin));
    await this.#adoptIncoming();
    await this.#keepOnly(replica, (await this.#driver.snapshotsOf(replica)).at(-1)?.name);
    await records.write("done");
    await records.end();
  }

  /** The pool has promised room for one copy. A second in its reserve would cost other volumes their snapshots, and then their writes. */
  async #expectRoomForTwo(): Promise<void> {
    const { name, freeBytes, reserveBytes, usedBy } = await this.#driver.measurePool();
    const bytes = usedBy.get(this.#id) ?? 0;
    if (freeBytes - bytes >= reserveBytes) return;
    const advice = "free room there, or remove replicate_every and set it again, which gives up the old one";
    throw new Error(`${name} has no room for a whole new copy beside the old one of ${bytesText(bytes)}; ${advice}`);
  }

  /** Renames the replica to the volume. The file `promoted-INDEX` marks that the dataset is still only the copy: see `setAside`. */
  async promote(index: number): Promise<void> {
    const folder = replicaFolder(this.place);
    const replica = this.#datasetOf("replica");
    if (existsSync(join(folder, `promoted-${index}`)) && (await this.hasData())) return;
    await this.setAside();
    await this.#adoptIncoming();
    const newest = (await this.#driver.snapshotsOf(replica)).at(-1);
    if (newest === undefined) throw new Error(`the replica's dataset ${replica} is missing`);
    await whenIdle("rollback", `${replica}@${newest.name}`);
    await mkdir(folder, { recursive: true, mode: 0o700 });
    await writeFile(join(folder, `promoted-${index}`), "");
    await syncFolder(folder);
    await whenIdle("rename", replica, this.#datasetOf());
  }

  /**
   * Invariant: a former primary's dataset is renamed, never destroyed, because it may hold writes that no copy has. One that a promotion made,
   * and that never became the primary, turns into the replica again.
   */
  async setAside(): Promise<void> {
    if (await this.hasData()) {
      const isCopy = existsSync(replicaFolder(this.place)) && !(await this.#exists("replica"));
      await this.#driver.renameTo(this.#id, isCopy ? "replica" : `aside-${timeText()}`);
    }
    await removeTree(replicaFolder(this.place));
  }

  async dropCopy(): Promise<void> {
    await removeTree(replicaFolder(this.place));
    for (const role of ["incoming", "replica"]) await this.#driver.destroy(this.#datasetOf(role));
  }

  async remains() {
    const all = (await this.#driver.datasets()).toSorted();
    return {
      aside: all.filter((name) => name.startsWith(this.#datasetOf("aside-"))),
      copy: all.filter((name) => name === this.#datasetOf("replica")),
    };
  }

  /** Makes a received full stream the replica. It is complete if it has its snapshot, and is destroyed otherwise. */
  async #adoptIncoming(): Promise<void> {
    const incoming = this.#datasetOf("incoming");
    if ((await this.#driver.snapshotsOf(incoming)).length === 0) return this.#driver.destroy(incoming);
    await this.#driver.destroy(this.#datasetOf("replica"));
    await whenIdle("rename", incoming, this.#datasetOf("replica"));
  }

  /** Destroys the replica's snapshots except `kept`, which the next incremental stream starts from. */
  async #keepOnly(dataset: string, kept: string | undefined): Promise<void> {
    for (const { name } of await this.#driver.snapshotsOf(dataset))
      if (name.startsWith(prefix) && name !== kept) await whenIdle("destroy", `${dataset}@${name}`);
  }

  #exists = async (role?: string): Promise<boolean> => (await this.#driver.datasets()).includes(this.#datasetOf(role));
}

const start = (words: readonly string[], signal: AbortSignal) => spawn("zfs", words, { env: toolEnvironment(), signal });

/** Resolves when the command and `use` have both ended well. The command's own complaint explains a broken pipe. */
async function withZfs(
  words: readonly string[],
  signal: AbortSignal,
  use: (child: ReturnType<typeof start>) => Promise<void>,
): Promise<void> {
  const child = start(words, signal);
  let complaint = "";
  child.stderr.on("data", (text: Buffer) => (complaint = `${complaint}${text.toString()}`.slice(-1_000)));
  const ended = new Promise((resolve) => child.on("error", () => undefined).once("close", resolve));
  const [used] = await Promise.allSettled([use(child)]);
  // Without its pipes it ends by itself.
  if (used.status === "rejected") for (const pipe of [child.stdin, child.stdout]) pipe.destroy();
  const code = await ended;
  signal.throwIfAborted();
  if (code !== 0) throw new Error(`zfs ${words[0]} failed: ${lastWords(complaint) || `it ended with ${String(code)}`}`);
  if (used.status === "rejected") throw used.reason;
}
