/** Real rsync and workers between two drivers of one node. */
import { spawnSync, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { afterAll, describe, expect, it, onTestFinished } from "vitest";
import { listDisk, moveStory, PlayedMove, sh } from "./testing/story.ts";

const hasRsync = spawnSync("rsync", ["--version"]).status === 0;
const MiB = 2 ** 20;

describe.skipIf(!hasRsync)("a volume's copy (needs rsync)", { timeout: 120_000 }, () => {
  const folder = mkdtempSync(join(tmpdir(), "aether-move-"));
  mkdirSync(join(folder, "disk/aether-volumes"), { recursive: true });
  afterAll(() => rmSync(folder, { recursive: true, force: true }));
  const plain = { driver: "folder" } as const;
  const located = { driver: "folder", location: join(folder, "disk") } as const;

  /** With 6 MiB of data in `file`, which has not been written to for long. */
  async function play(shape: "tree" | "disk") {
    const played = new PlayedMove(folder, plain, located, shape === "disk");
    onTestFinished(() => played.dispose());
    const fileOf = async (role: "source" | "target") => (await played.pathOf(role)) + (shape === "tree" ? "/file" : "");
    sh(`head -c ${6 * MiB} /dev/urandom >"$1"; touch -d 2001-02-03 "$1"`, await fileOf("source"));
    await played.start();
    return { played, fileOf };
  }
  const flip = (file: string): void => {
    const bytes = readFileSync(file);
    bytes.writeUInt8(bytes.readUInt8(3 * MiB) ^ 1, 3 * MiB);
    writeFileSync(file, bytes);
    sh('touch -d 2001-02-03 "$1"', file);
  };

  it("keeps names, links, owners, modes, times and holes", () => moveStory(folder, plain, located));

  it("takes snapshots along", () => moveStory(folder, plain, located, true));

  it.skipIf(spawnSync("python3", ["--version"]).status !== 0)(
    "has the writes to a file that was mapped long before",
    async () => {
      const { played, fileOf } = await play("tree");
      const program = `import mmap, sys
page = mmap.mmap((file := open(sys.argv[1], "r+b")).fileno(), 1)
for line in sys.stdin: page[0] = ord(line[0]); print(flush=True)`;
      const writer = spawn("python3", ["-c", program, await fileOf("source")]);
      onTestFinished(() => void writer.kill("SIGKILL"));
      writer.stdin.write("1\n");
      await once(writer.stdout, "data");
      // A file that has changed within the last seconds is compared in any case.
      await sleep(3_100);
      await played.send(false);
      writer.stdin.end("2\n");
      await once(writer, "exit");
      await played.commit();
      expect(readFileSync(await fileOf("target")).toString("latin1", 0, 1)).toBe("2");
    },
  );

  const image = { driver: "qcow2" } as const;
  const conversions = [
    ["to qcow2 in the same folder", plain, image],
    ["to qcow2 elsewhere", located, image],
    ["from qcow2", image, located],
  ] as const;
  it.for(conversions)("converts a disk with its snapshots %s", async ([, from, to], { skip }) => {
    skip(spawnSync("qemu-img", ["--version"]).status !== 0, "needs qemu-img");
    const played = new PlayedMove(folder, from, to, true);
    onTestFinished(() => played.dispose());
    const fileOf = async (role: "source" | "target", { driver }: typeof from | typeof to) =>
      (await played.pathOf(role)).replace(/raw$/, driver === "qcow2" ? "qcow2" : "raw");
    const source = await fileOf("source", from);
    const write = (command: string) => sh('qemu-io -f "${1##*.}" -c "$2" "$1"', source, command);
    const read = (file: string) => sh(`qemu-img convert -O raw "$1" "$2"; md5sum <"$2"`, file, join(folder, "read"));
    sh('qemu-img create -f "${1##*.}" "$1" 32M', source);
    const expected: Record<string, string> = {};
    for (const [name, command] of Object.entries({ older: "write -P 1 0 8M", newer: "write -z 1M 1M" })) {
      write(command);
      await played.takeSnapshot(name);
      expected[name] = read(source);
    }
    write("write -P 2 31M 4k");
    const present = read(source);

    await played.start();
    const digest = await played.commit();
    expect([await played.verify("source"), await played.verify("target")]).toEqual([digest, digest]);
    expect(read(source)).toBe(present);
    for (const role of ["source", "target"] as const) {
      await played.copier.tidy(played.move, role);
      await played.copier.discard(played.move, role);
    }
    const target = await fileOf("target", to);
    expect([read(target), readdirSync(dirname(target)), existsSync(source)]).toEqual([present, [basename(target)], false]);
    expect(statSync(target).blocks * 512).toBeLessThan(12 * MiB);
    for (const [name, sum] of Object.entries(expected)) expect(await played.listSnapshot("target", name, listDisk)).toBe(sum);
  });

  it("keeps extended attributes", async ({ skip }) => {
    const { played, fileOf } = await play("tree");
    const python = (call: string, file: string) =>
      spawnSync("python3", ["-c", `import os, sys; print(os.${call})`, file], { encoding: "utf8" });
    skip(
      python("setxattr(sys.argv[1], 'user.colour', b'red')", await fileOf("source")).status !== 0,
      "needs python3 and user xattrs",
    );
    await played.commit();
    expect(python("getxattr(sys.argv[1], 'user.colour')", await fileOf("target")).stdout).toBe("b'red'\n");
  });

  it.for(["tree", "disk"] as const)("of a %s goes on where an agent has died", async (shape) => {
    const { played } = await play(shape);
    played.move = { ...played.move, bytesPerSecond: 4 * MiB };
    const first = played.send(false).catch(() => undefined);
    const held = () => Number(sh('du -sk "$1" | cut -f1', join(folder, "disk/aether-volumes"))) * 1024;
    await expect.poll(held, { timeout: 60_000, interval: 20 }).toBeGreaterThan(3 * MiB);
    await played.start();
    await first;
    // The rate is the bytes of the first second, or less after it.
    let sentBytes = 0;
    played.move = { ...played.move, bytesPerSecond: null };
    await played.send(false, ({ bytesPerSecond }) => void (sentBytes = Math.max(sentBytes, bytesPerSecond)));
    expect(sentBytes).toBeLessThan(4 * MiB);
    await played.commit();
  });

  it.for(["tree", "disk"] as const)(
    "of a %s has another checksum after a flipped bit, and only the copy is deleted",
    async (shape) => {
      const { played, fileOf } = await play(shape);
      await played.copier.setClosed(played.move, true);
      await played.send(true);
      flip(await fileOf("target"));
      expect(await played.seal("target")).not.toBe(await played.seal("source"));
      await played.copier.discard(played.move, "target");
      expect([await played.has("source"), await played.has("target")]).toEqual([true, false]);
    },
  );

  it("fails the full verification if the source is not what was sealed, and takes no byte after the last pass", async () => {
    const { played, fileOf } = await play("tree");
    const digest = await played.commit();
    flip(await fileOf("source"));
    expect(await played.verify("source")).not.toBe(digest);
    await played.start();
    await expect(played.send(false)).rejects.toThrow("the copy is complete");
    expect(await played.copier.readAdopted(played.move)).toBe(digest);
  });

  it("fails the full verification if the target's file has changed without a write", async () => {
    const { played } = await play("tree");
    await played.commit();
    // No program can change a file and keep its time of change, so the test changes what the seal has noted of it.
    const cache = join(folder, "volume-migrations", `${played.move.id}.${played.move.volumes[0]?.id}@target`);
    writeFileSync(cache, readFileSync(cache).fill("A", 44, 87));
    await expect(played.verify("target")).rejects.toThrow("has changed without a write");
  });

  it("stays closed when the source of an earlier migration comes back late", async () => {
    const { played } = await play("tree");
    await played.copier.setClosed(played.move, true);
    for (const isClosed of [true, false]) {
      await played.copier.setClosed({ ...played.move, id: "0000dead" }, isClosed);
      expect(await played.copier.isClosed({ ...played.move, id: "0000dead" })).toBe(isClosed);
      expect(await played.copier.isClosed(played.move)).toBe(true);
    }
  });

  it("never overwrites or deletes data that the target had", async () => {
    const { played, fileOf } = await play("tree");
    writeFileSync(await fileOf("target"), "precious");
    await expect(played.send(false)).rejects.toThrow("has other data of the volume");
    await played.copier.discard(played.move, "target");
    expect(readFileSync(await fileOf("target"), "utf8")).toBe("precious");
  });
});
