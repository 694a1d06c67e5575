/** Races and commands that the suite `openzfs` cannot force on real OpenZFS. Scripts stand in for zfs(8) and udev's zvol_id. */
import { mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import type { Job } from "../backup/job.ts";
import { rollBack } from "../backup/snapshots.ts";
import type { Records } from "../replication/records.ts";
import { ZfsMirror } from "../replication/zfs-mirror.ts";
import { whenIdle, ZfsDriver } from "./zfs.ts";

/** The device `zdN` holds its size, and `zdN.name` what the kernel calls it. `cases` come before the usual ones. */
function fakeZfs(cases: string) {
  const folder = mkdtempSync(join(tmpdir(), "aether-zfs-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const script = `#!/bin/sh
cd "$(dirname "$0")"
echo "$*" >>calls
case "$*" in
  ${cases}
  "list -H -o name -t filesystem,volume -r tank") find tank ;;
  "list -H -o origin "*) echo - ;;
  "get -H -p -o value volmode tank") echo dev ;;
  "get -H -p -o value type "*) echo volume ;;
  "get -H -p -o value volsize tank/vm") cat zd0 ;;
  *) exit 2 ;;
esac`;
  writeFileSync(join(folder, "zfs"), script, { mode: 0o700 });
  writeFileSync(join(folder, "zvol_id"), '#!/bin/sh\nexec cat "$1.name"', { mode: 0o700 });
  mkdirSync(join(folder, "tank"));
  vi.stubEnv("PATH", `${folder}:${process.env["PATH"]}`);
  const addDevice = (device: string, dataset: string, link?: string): void => {
    writeFileSync(join(folder, device), `${2 ** 30}`);
    writeFileSync(join(folder, `${device}.name`), dataset);
    if (link !== undefined) symlinkSync(`../${device}`, join(folder, link));
  };
  const calls = (verb: string) =>
    readFileSync(join(folder, "calls"), "utf8")
      .split("\n")
      .filter((line) => line.startsWith(verb));
  return { folder, addDevice, calls, driver: new ZfsDriver("tank", folder) };
}

const snapshots = (dataset: string, name: string): string =>
  `"get -H -p -r "*" ${dataset}") printf '${dataset}@${name}\\tguid\\t7\\n' ;;`;
const recordsOf = (...contents: readonly (readonly [string, Buffer | string])[]): Records => {
  const queue = contents.map(([type, content]) => ({ type, content: Buffer.from(content) }));
  return { read: async () => queue.shift(), write: async () => undefined, end: async () => undefined } as unknown as Records;
};
const { signal } = new AbortController();

it("a machine's zvol is made in whole blocks with its partitions hidden, awaited, grown and never shrunk", async () => {
  const { driver } = fakeZfs(`
  "create -s -o volmode=dev -V "*) echo $6 >zd0; echo $7 >zd0.name; (sleep 0.3; ln -s ../zd0 $7) >/dev/null 2>&1 & ;;
  "set volsize="*" tank/vm") echo $2 | cut -d= -f2 >zd0 ;;`);
  const mibAfter = async (bytes: number) =>
    Number(readFileSync((await driver.attach("vm", bytes, "device")).path, "utf8")) / 2 ** 20;
  expect([await mibAfter(1e7), await mibAfter(1e8), await mibAfter(1e7)]).toEqual([10, 96, 96]);
  await expect(driver.attach("vm", 1e7, "folder")).rejects.toThrow("cannot be a folder");
});

it("a link that udev has not yet corrected after a rename is not handed to a machine", async () => {
  const { driver, addDevice, folder } = fakeZfs("");
  addDevice("zd0", "tank/vm:aside-1", "tank/vm");
  addDevice("zd16", "tank/vm");
  writeFileSync(join(folder, "zvol_id"), `#!/bin/sh\ncat "$1.name"; ln -sfn ../zd16 ${folder}/tank/vm`);
  expect(readFileSync(`${realpathSync((await driver.attachReader("vm")).path)}.name`, "utf8")).toBe("tank/vm");
});

it("data is set aside only when the kernel has renamed its device, which it does in the background", async () => {
  const { driver, addDevice, folder } = fakeZfs(
    `"rename tank/vm "*) (sleep 0.5; echo $3 >zd0.name; mv $2 $3) >/dev/null 2>&1 & ;;`,
  );
  addDevice("zd0", "tank/vm", "tank/vm");
  await new ZfsMirror(join(folder, "vm"), "vm", driver).setAside();
  expect(readFileSync(join(folder, "zd0.name"), "utf8")).toMatch(/^tank\/vm:aside-/);
});

it("the clone that reads a snapshot hides its partitions too", async () => {
  const { driver, addDevice, calls } = fakeZfs(`${snapshots("tank/vm", "daily")}
  "clone "*) for clone; do :; done; ln -s ../zd16 $clone ;;`);
  addDevice("zd0", "tank/vm", "tank/vm");
  addDevice("zd16", "tank/vm:read-daily");
  await driver.openSnapshot("vm", "daily");
  expect(calls("clone")).toEqual(["clone -o readonly=on -o volmode=dev tank/vm@daily tank/vm:read-daily"]);
});

it.each([
  ["dev", ["set volmode=dev tank"]],
  ["default", []],
])("the parent hides partitions too, but not under a zvol of an earlier release (%s)", async (mode, sets) => {
  const { driver, calls } = fakeZfs(`"get -H -p -o value volmode tank") echo default ;;
  "list -H -o volmode "*) echo dev; echo ${mode} ;;
  "set "*) ;;`);
  await expect(driver.attach("vm", 1, "device")).rejects.toThrow("zfs failed");
  expect([calls("set"), calls("create").length]).toEqual([sets, 1]);
});

it.each([
  ["a zvol", 3, "-o volmode=dev "],
  ["a file system", 2, ""],
])("a replica of %s is received whole, also from small pieces", async (_, type, options) => {
  const { driver, calls, folder } = fakeZfs(`"receive "*) cat >received ;;`);
  const stream = Buffer.alloc(400, "stream");
  stream.writeUInt32LE(type, 32);
  const chunks = [stream.subarray(0, 20), stream.subarray(20, 350), stream.subarray(350)].map(
    (bytes) => ["chunk", bytes] as const,
  );
  await new ZfsMirror(join(folder, "vm"), "vm", driver).receive(recordsOf(["draft", "full"], ...chunks, ["done", ""]), signal);
  expect(calls("receive")).toEqual([`receive -u -F ${options}tank/vm:incoming`]);
  expect(readFileSync(join(folder, "received"))).toEqual(stream);
});

it.each([
  [250, /^the ZFS dataset tank has no room for a whole new copy/, 0],
  [400, /^zfs receive failed/, 1],
])("a whole stream must fit beside the old copy without the pool's reserve (%i free)", async (free, fault, receives) => {
  const { driver, addDevice, calls, folder } = fakeZfs(`${snapshots("tank/vm:replica", "aether_copy_1")}
  "list -Hp "*) printf 'tank\\t${free}\\t${1_000 - free}\\t0\\ntank/vm:replica\\t${free}\\t200\\t200\\n' ;;`);
  addDevice("zd0", "tank/vm:replica", "tank/vm:replica");
  const mirror = new ZfsMirror(join(folder, "vm"), "vm", driver);
  await expect(mirror.receive(recordsOf(["draft", "full"], ["done", ""]), signal)).rejects.toThrow(fault);
  expect(calls("receive")).toHaveLength(receives);
});

it("on a pool without bookmarks too, a copy is sent without -I and -R, which damage encrypted snapshots before OpenZFS 2.2.8", async () => {
  const { driver, addDevice, calls, folder } = fakeZfs(`"list -Hp "*) printf 'tank/vm@aether_copy_1\\t7\\n' ;;
  "snapshot "* | "send "* | "destroy "* | *" referenced "*) ;;`);
  addDevice("zd0", "tank/vm", "tank/vm");
  const source = { maxPauseMs: 0, writer: () => undefined };
  await new ZfsMirror(join(folder, "vm"), "vm", driver).send(recordsOf(["have", "7"], ["done", ""]), source, signal);
  expect(calls("send")).toEqual([expect.stringMatching(/^send -i tank\/vm@aether_copy_1 tank\/vm@\S+$/)]);
});

/** A pool of 1,000 bytes. The zvol has the snapshots `old` and `new` of 200 bytes each, and has written 50 since. */
function withSnapshots(free: number) {
  const fake = fakeZfs(`"get -H -p -r "*" tank/vm") printf 'tank/vm@old\\tguid\\t7\\ntank/vm@new\\tguid\\t8\\n' ;;
  "list -Hp "*) printf 'tank\\t${free}\\t${1_000 - free}\\t0\\n' ;;
  *" referenced "*) echo 200 ;;
  *" written tank/vm") echo 50 ;;
  "clone "* | "create "*) for made; do :; done; : >zd$$; echo $made >zd$$.name; ln -s ../zd$$ $made ;;
  "destroy -r "*) rm $3 ;;
  "snapshot "* | "destroy "* | "rollback "*) ;;`);
  fake.addDevice("zd0", "tank/vm", "tank/vm");
  return fake;
}

it.each([
  ["old", 449, "the ZFS dataset tank has no room for the rollback: it needs 350 B, and 349 B are free"],
  ["old", 450, "the instance is stopped"],
  ["new", 0, "the instance is stopped"],
])("a rollback to %s with %i bytes free stops no instance for nothing", async (name, free, end) => {
  const { driver } = withSnapshots(free);
  const access = { driver: async () => driver };
  const awaitSwap = () => Promise.reject(new Error("the instance is stopped"));
  const job = { ...access, on: () => access, awaitSwap, order: { volume: "vm", driver: "zfs", swap: null } };
  await expect(rollBack(job as unknown as Job, name)).rejects.toThrow(end);
});

it("a copy of the present data into the draft counts twice, because the swap copies it back", async () => {
  const { driver } = fakeZfs(`"get -H -p -o value referenced tank/vm") echo 300 ;;`);
  expect(await driver.measureStagedCopy("vm")).toBe(600);
});

it("a rollback's copy ends when the room does, and leaves only the volume", async () => {
  const { driver } = withSnapshots(900);
  await expect(driver.rollBack("vm", "old", () => Promise.reject(new Error("no room")))).rejects.toThrow("no room");
  expect(await driver.datasets()).toEqual(["tank", "tank/vm"]);
});

it("a volume with snapshots is not overwritten by a copy that would not fit", async () => {
  const { driver } = withSnapshots(249);
  await expect(driver.replace("vm", 1, "device", async () => undefined)).rejects.toThrow("it needs 150 B, and 149 B are free");
  expect(await driver.datasets()).toEqual(["tank", "tank/vm"]);
});

it.each([
  ["is missing", '"get -H -p -o value type tank/a") exit 1 ;;', ["destroy", "-r", "tank/a"]],
  ["is held", '*" userrefs tank/a") printf -- "-\\n1\\n" ;;', ["destroy", "-r", "tank/a"]],
  ["would get a name that is taken", "", ["rename", "tank/a", "tank/b"]],
])("a command is not repeated for a dataset that %s", async (_, cases, words) => {
  const { calls } = fakeZfs(`${cases} destroy*|rename*) echo refused >&2; exit 1 ;;`);
  await expect(whenIdle(...words)).rejects.toThrow(/refused$/);
  expect(calls(words[0] ?? "")).toHaveLength(1);
});

it("a command is repeated while its dataset is busy", async () => {
  const { calls } = fakeZfs('destroy*) [ "$(grep -c ^destroy calls)" = 3 ] ;;');
  await whenIdle("destroy", "-r", "tank/a");
  expect(calls("destroy")).toHaveLength(3);
});
