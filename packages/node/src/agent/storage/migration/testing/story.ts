/** One node's copier, played without a log. `moveStory` is what each pair of drivers must pass; it needs no test runner, so a guest can run it. */
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import type { MoveProgress, MoveRole } from "@aether/core/internal/migration/volume/protocol";
import type { Storage } from "@aether/core/internal/workloads/spec/storage";
import { emptyView } from "../../../link/view.ts";
import { loadDriver } from "../../drivers/list.ts";
import { NodeCopier } from "../copier.ts";
import type { Move } from "../ports.ts";

const MiB = 2 ** 20;

export const sh = (script: string, ...words: readonly string[]): string =>
  execFileSync("sh", ["-ec", script, "sh", ...words], { encoding: "latin1" }).trim();

export class PlayedMove {
  move: Move;
  copier: NodeCopier;
  readonly #dataDir: string;
  #agent = new AbortController();

  constructor(dataDir: string, from: Storage, to: Storage, isMachine: boolean) {
    const id = randomBytes(4).toString("hex");
    const node = { node: "a1", key: "" };
    const volumes = [{ id: `m${id}.0.data`, from, to, sizeBytes: 32 * MiB, tenant: null, isMachine }];
    const sides = { source: node, target: { ...node, endpoint: null }, roles: ["source", "target"] } as const;
    this.move = { id, phase: "copying", mode: "precopy", ...sides, volumes, bytesPerSecond: null, commit: null };
    this.#dataDir = dataDir;
    this.copier = this.#newCopier();
  }

  /** The folder, or for a machine the disk. It is made if it is not there. */
  async pathOf(role: MoveRole): Promise<string> {
    const { id, sizeBytes, isMachine } = this.#volume;
    const { type, path } = await (await this.#driverOf(role)).attach(id, sizeBytes, isMachine ? "device" : "folder");
    return isMachine && type === "folder" ? `${path}/disk.raw` : path;
  }

  has = async (role: MoveRole): Promise<boolean> => (await this.#driverOf(role)).has(this.#volume.id);
  snapshotsOf = async (role: MoveRole) => (await this.#driverOf(role)).listSnapshots(this.#volume.id);

  takeSnapshot = async (name: string) => (await this.#driverOf("source")).takeSnapshot(this.#volume.id, name);

  /** What the script prints of the snapshot's folder, or of a machine's disk in it. */
  async listSnapshot(role: MoveRole, name: string, script: string): Promise<string> {
    const snapshot = await (await this.#driverOf(role)).openSnapshot(this.#volume.id, name);
    const listed = sh(script, this.#volume.isMachine && snapshot.type === "folder" ? `${snapshot.path}/disk.raw` : snapshot.path);
    await snapshot.close();
    return listed;
  }

  /** Starts the target. Call it again for a new agent. */
  async start(): Promise<void> {
    this.#agent.abort(new Error("the agent has died"));
    this.#agent = new AbortController();
    this.copier = this.#newCopier();
    await new Promise((listens) => void this.copier.receive(this.move, listens, this.#agent.signal).catch(() => undefined));
  }

  send = (isLast: boolean, onProgress: (progress: Omit<MoveProgress, "pass">) => void = () => undefined): Promise<void> =>
    this.copier.send(this.move, { isLast, onProgress }, this.#agent.signal);
  seal = (role: MoveRole): Promise<string> => this.copier.seal(this.move, role, this.#agent.signal);
  verify = (role: MoveRole): Promise<string> => this.copier.verify(this.move, role, this.#agent.signal);

  /** From the last pass to the commit. Resolves with the checksum. */
  async commit(): Promise<string> {
    await this.copier.setClosed(this.move, true);
    await this.send(true);
    const digest = await this.seal("source");
    assert.equal(await this.seal("target"), digest);
    this.move = { ...this.move, phase: "committed", commit: { epoch: { generation: 1, index: 9 }, digest } };
    await this.copier.adopt(this.move);
    return digest;
  }

  async dispose(): Promise<void> {
    this.#agent.abort();
    for (const role of ["source", "target"] as const) await (await this.#driverOf(role)).delete(this.#volume.id);
  }

  get #volume(): Move["volumes"][number] {
    return this.move.volumes[0]!;
  }

  #driverOf = (role: MoveRole) => loadDriver(this.#dataDir, role === "source" ? this.#volume.from : this.#volume.to);

  #newCopier = (): NodeCopier =>
    new NodeCopier({
      node: "a1",
      key: "",
      dataDir: this.#dataDir,
      address: () => Promise.resolve("127.0.0.1"),
      runtimes: { driver: (storage) => loadDriver(this.#dataDir, storage) },
      launcher: { runFolder: () => "", runs: () => false },
      view: () => emptyView,
      tasks: () => [],
    });
}

const makeTree = String.raw`cd "$1"; mkdir -p deep/er gone; head -c 3000000 /dev/urandom >deep/er/data; echo old >same-size; echo x >gone/file
  echo odd >"$(printf 'new\nline \377*')"; echo odd >./--delete; ln deep/er/data hard; echo y >parted; ln parted parted-too; ln -s /nowhere link
  truncate -s 20M sparse; echo end >>sparse; mkfifo pipe; [ "$(id -u)" != 0 ] || chown -h 1234:5678 deep link sparse
  ln -s .. up; mknod device c 1 3 2>/dev/null || :
  chmod 4750 sparse; chmod 2711 deep; chmod 751 .; touch -d 2001-02-03 deep/er/data deep/er`;
/** The first write keeps size and time, as one through a mapping does. */
const changeTree = `cd "$1"; touch -r same-size stamp; echo new >same-size; touch -r stamp same-size; rm -r gone parted; echo z >parted`;
const listTree = String.raw`cd "$1"; find . -printf '%p %y %m %U:%G %Ts %l\n' | cat -v | LC_ALL=C sort
  find . -type f -printf '%p %n ' -exec sh -c 'md5sum <"$0"' {} \; | cat -v | LC_ALL=C sort`;
const writeDisk = `for at in $2; do head -c 70000 /dev/urandom | dd of="$1" bs=4096 seek=$at conv=notrunc,fsync status=none; done`;
export const listDisk = `head -c ${32 * MiB} "$1" | md5sum`;

/** A tree and a machine's disk change after a first pass, arrive whole, pass the full verification while in use, and leave nothing behind. */
export async function moveStory(dataDir: string, from: Storage, to: Storage, withSnapshots = false): Promise<void> {
  for (const isMachine of [false, true]) {
    const played = new PlayedMove(dataDir, from, to, isMachine);
    try {
      const source = await played.pathOf("source");
      if (isMachine) sh(`[ -b "$1" ] || truncate -s 32M "$1"; ${writeDisk}`, source, "0 1000 8100");
      else sh(makeTree, source);
      const list = isMachine ? listDisk : listTree;
      const snapshots: Record<string, string> = {};
      for (const name of withSnapshots ? ["older", "newer"] : []) {
        sh(isMachine ? writeDisk : `cd "$1"; echo ${name} >mapped; touch -d 2001-02-03 mapped`, source, "1000");
        await played.takeSnapshot(name);
        snapshots[name] = await played.listSnapshot("source", name, list);
      }
      // A write through a mapping keeps only a time that is recent.
      if (!isMachine) sh(`touch "$1/same-size"`, source);
      await played.start();
      await played.send(false);
      sh(isMachine ? writeDisk : changeTree, source, "3 5000");
      const digest = await played.commit();
      const target = await played.pathOf("target");
      assert.equal(sh(list, target), sh(list, source));
      const usedBlocks = Number(sh(`stat -L -c %b "$1"`, isMachine ? target : `${target}/sparse`));
      assert.ok(usedBlocks * 512 < 4 * MiB, `holes stay holes, but ${usedBlocks} blocks are used`);
      sh(isMachine ? writeDisk : `cd "$1"; echo more >>hard; rm link`, target, "7");
      assert.deepEqual([await played.verify("source"), await played.verify("target")], [digest, digest]);
      for (const role of ["source", "target"] as const) {
        await played.copier.tidy(played.move, role);
        await played.copier.discard(played.move, role);
      }
      assert.deepEqual(
        [await played.has("source"), await played.has("target"), (await played.snapshotsOf("target")).map(({ name }) => name)],
        [false, true, Object.keys(snapshots)],
      );
      for (const [name, listed] of Object.entries(snapshots))
        assert.equal(await played.listSnapshot("target", name, list), listed);
    } finally {
      await played.dispose();
    }
  }
}
