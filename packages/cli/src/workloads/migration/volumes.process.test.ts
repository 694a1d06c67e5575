/** A database's volume moves between the nodes and drivers of a real cluster, as the program inside sees it. The tests share the cluster. */
import { spawnSync } from "node:child_process";
import { globSync, readFileSync, statSync, utimesSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { MoveShown } from "@aether/core/internal/migration/volume/routes";
import type { VolumeShown } from "@aether/core/internal/storage/volume/shapes";
import { mayBeInMemory } from "@aether/node/internal/agent/storage/drivers/in-memory";
import { buildImage, canRunGuests, imageFiles } from "@aether/node/internal/agent/workloads/runtime/vm/testing/guests";
import { awaitEnd, signalProcess } from "@aether/system/internal/process-table";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { exit } from "../../base/terminal/failure.ts";
import { Operator } from "../../testing/operator.ts";

const isShort = process.env["AETHER_TESTS"] === "short";
const hasTools = ["rsync", "sqlite3"].every((program) => spawnSync(program, ["--version"]).status === 0);
const patience = { timeout: 180_000, interval: 200 };
const id = "db.0.data";

/** It inserts the next number five times a second, and notes each one that is committed outside its volume. */
const database = (acknowledged: string, more = 'stop = { grace = "5m" }'): string => `name = "db"
command = '''
[ -e data/ballast ] || { head -c 6000000 /dev/urandom >data/ballast; touch -d 2001-02-03 data/ballast; }
trap 'until [ ! -e ${acknowledged}.hold ]; do sleep 0.1; done; exit' TERM
while :; do
  sqlite3 -cmd '.timeout 9000' data/db 'create table if not exists t(n integer primary key); insert into t values(null) returning n' >>${acknowledged}
  sleep 0.2
done'''
${more}
cpu = 0.01
memory = "32MiB"
volumes = [{ name = "data", path = "data", size = "32MiB" }]
`;

const machine = `name = "vm"
kernel = "${imageFiles["vmlinuz"]}"
initrd = "${imageFiles["initrd"]}"
image = "${imageFiles["disk.raw"]}"
root_disk = "temporary"
memory = "160MiB"
singleton = true
command = "yes | head -c 4000000 >/data/ballast; n=$(tail -1 /data/log); while n=$((n + 1)); do echo $n >>/data/log; sync; sleep 0.3; done"
volumes = [{ name = "data", path = "/data", size = "32MiB", driver = "folder" }]
`;

describe.skipIf(!hasTools)("a volume that migrates (needs rsync and sqlite3)", { timeout: 400_000 }, () => {
  const operator = new Operator(
    "volmove",
    `[cluster]\nname = "{name}"\nsize = ${isShort ? 1 : 3}\n[cloud]\nprovider = "local"\n`,
  );
  const acknowledged = join(operator.folder, "acknowledged");
  afterAll(() => operator.dispose(), 200_000);
  beforeAll(async () => {
    operator.runMs = 300_000;
    writeFileSync(join(operator.folder, "db.toml"), database(acknowledged));
    await aether(`cluster bootstrap --config ${operator.file}`);
    await aether("cluster scale --agents 2");
    await aether(`run ${join(operator.folder, "db.toml")}`);
    await vi.waitUntil(() => lastRow() > 0, patience);
  }, 400_000);

  async function aether(line: string, code: number = exit.done): Promise<string> {
    const ended = await operator.run(...line.split(" "));
    expect(ended.code, ended.stdout + ended.stderr).toBe(code);
    return ended.stdout + ended.stderr;
  }
  const show = (volume = id) => operator.json<VolumeShown>("volume", "show", volume);
  const copies = (volume = id): readonly string[] =>
    globSync(`{agents/*/data/volumes,shared/aether-volumes}/${volume}`, { cwd: operator.clusterFolder })
      .map((path) => /agents\/(\w+)/.exec(path)?.[1] ?? "shared")
      .toSorted();
  const ballastOn = (node: string): string => join(operator.clusterFolder, "agents", node, "data/volumes", id, "ballast");
  const otherThan = (node: string): string => (node === "a1" ? "a2" : "a1");
  const lastRow = (): number => Number(readFileSync(acknowledged, { encoding: "utf8", flag: "a+" }).trim().split("\n").at(-1));

  /** The program writes again, has never been given a number twice, and reads all its rows. */
  async function expectAllRows(): Promise<void> {
    const before = lastRow();
    await expect.poll(lastRow, patience).toBeGreaterThan(before + 1);
    const numbers = readFileSync(acknowledged, "utf8").trim().split("\n");
    expect(new Set(numbers).size).toBe(numbers.length);
    const query = "pragma integrity_check; select count(*) = max(n) from t";
    const read = async () =>
      (await operator.run("exec", "db", "--", "sqlite3", "-cmd", ".timeout 9000", "data/db", query)).stdout;
    await expect.poll(read, patience).toBe("ok\n1\n");
  }

  const agentOf = (node: string) => operator.instances("agent-instances").find(({ name }) => name === node)!.process!;

  async function kill(victim: string): Promise<void> {
    if (victim === "leader") await operator.killMember((await operator.json<{ leader: string }>("cluster", "status")).leader);
    else {
      const agent = agentOf(victim);
      signalProcess(agent, "SIGKILL");
      await awaitEnd(agent, 30_000);
    }
    await aether("cluster start");
  }

  it("moves with its instance when its node drains, and leaves no copy there", async () => {
    const from = (await show()).node;
    expect(await aether(`node drain ${from} --dry-run`)).toContain(`${id} (32 MiB) moves to ${otherThan(from)}`);
    const printed = await aether(`node drain ${from}`);
    expect(printed).toContain(`${id} has moved`);
    expect(printed).toContain(`db.0 moved to ${otherThan(from)}`);
    expect(printed).toContain(`${from} is drained; next: aether node undrain`);
    expect(copies()).toEqual([otherThan(from)]);
    await expectAllRows();
    // The only other node is drained now.
    expect(await aether(`node drain ${otherThan(from)}`, exit.rejected)).toContain(`${id} cannot move: no node can take it`);
    await aether(`node undrain ${from}`);
  });

  it("stays in a drain that keeps volumes, goes to the other node, and leaves a copy there until that is removed", async () => {
    const from = (await show()).node;
    expect(await aether(`volume migrate ${id} --dry-run`)).toContain("db.0 runs while most is copied");
    const printed = await aether(`node drain ${from} --keep-volumes --yes`);
    expect(printed).toContain(`${from} is drained; db.0 is down`);
    expect(printed).toContain(`aether volume migrate ${id}`);
    expect(await aether(`volume migrate ${id}`)).toContain(`migrated to ${otherThan(from)}`);
    await aether(`node undrain ${from}`);
    await expectAllRows();
    expect(await aether(`volume show ${id}`)).toContain(`${from} (folder) keeps the former data until`);
    expect(copies()).toEqual(["a1", "a2"]);
    process.kill(agentOf(from).pid, "SIGSTOP");
    const removal = operator.begin(["volume", "remove", id, "--kept-copy", "--yes"]);
    await removal.sees(`${from} has not confirmed it`).finally(() => process.kill(agentOf(from).pid, "SIGCONT"));
    expect(await removal.ended).toMatchObject({ code: exit.done });
    expect(copies()).toEqual([otherThan(from)]);
  });

  it("stays where it is when a byte of its copy flips", async ({ skip }) => {
    skip(await mayBeInMemory(operator.folder), "in memory or on an overlay, the last pass mends the byte");
    const from = (await show()).node;
    // The instance does not end until the byte has flipped.
    writeFileSync(`${acknowledged}.hold`, "");
    const command = operator.begin(["volume", "migrate", id]);
    await command.sees("the instance stops");
    const file = ballastOn(otherThan(from));
    const bytes = readFileSync(ballastOn(otherThan(from)));
    const { atime, mtime } = statSync(file);
    writeFileSync(file, bytes.fill(bytes.readUInt8(4_000_000) ^ 1, 4_000_000, 4_000_001));
    utimesSync(file, atime, mtime);
    spawnSync("rm", [`${acknowledged}.hold`]);
    const { code, stderr } = await command.ended;
    expect([code, stderr]).toEqual([exit.failed, expect.stringContaining("differ from those of the source")]);
    expect([(await show()).node, copies()]).toEqual([from, [from]]);
    await expectAllRows();
  });

  it.skipIf(isShort)("can be cancelled while it is copied at a capped rate", async () => {
    const from = (await show()).node;
    const command = operator.begin(["volume", "migrate", id, "--bandwidth", "64KiB"]);
    await command.sees(" left, ");
    await aether("operation cancel");
    expect((await command.ended).stderr).toContain("has cancelled it");
    expect(copies()).toEqual([from]);
    await expectAllRows();
  });

  const moments = {
    copy: " left, ",
    stop: "the instance stops",
    seal: "both sides compute checksums",
    verification: "read all the data",
  };
  const kills = Object.entries(moments).flatMap(([phase, line]) =>
    ["source", "target", "leader"].map((victim) => ({ phase, line, victim })),
  );
  it.skipIf(isShort).for(kills)("arrives although the $victim dies in the $phase", async ({ phase, line, victim }) => {
    const from = (await show()).node;
    const command = operator.begin([
      "volume",
      "migrate",
      id,
      "--keep-source",
      "0s",
      ...(phase === "copy" ? ["--bandwidth", "1MiB"] : []),
    ]);
    if (phase !== "copy") {
      writeFileSync(`${acknowledged}.hold`, "");
      await command.sees(moments.stop);
    }
    if (phase === "seal" || phase === "verification") spawnSync("rm", [`${acknowledged}.hold`]);
    // The later moments can pass between two polls of the command. The notes on the nodes' disks tell them.
    const note = { seal: `${from}/data/volumes/*/closed=*`, verification: `${otherThan(from)}/data/volumes/*/sealed=*` }[phase];
    if (note === undefined) await command.sees(line);
    else {
      const isThere = () =>
        globSync(note, { cwd: join(operator.clusterFolder, "agents") }).length > 0 || !copies().includes(from);
      await expect.poll(isThere, { ...patience, interval: 5 }).toBe(true);
    }
    // An agent that starts with this takes volumes only through the members.
    operator.env["AETHER_MIGRATION_PORTS"] = phase === "stop" || phase === "verification" ? "off" : "";
    await kill({ source: from, target: otherThan(from) }[victim] ?? victim);
    spawnSync("rm", ["-f", `${acknowledged}.hold`]);
    const { stderr } = await command.ended;
    // An instance that is stopped does not wait for a target that counts as lost.
    const node = stderr.includes(`${otherThan(from)} is lost`) ? from : otherThan(from);
    await expect.poll(() => copies(), { ...patience, message: stderr }).toEqual([node]);
    await expectAllRows();
  });

  it("goes to shared storage and on to another node's folder, while its file names the first driver", async () => {
    const from = (await show()).node;
    expect(await aether(`volume migrate ${id} --driver shared`, exit.rejected)).toContain("needs singleton = true");
    writeFileSync(join(operator.folder, "db.toml"), database(acknowledged, "singleton = true"));
    await aether(`run ${join(operator.folder, "db.toml")}`);
    const moved = await operator.json<MoveShown>("volume", "migrate", id, "--driver", "shared", "--keep-source", "0s");
    expect(moved).toMatchObject({ mode: "precopy", to: from, digest: expect.stringMatching(/^[0-9a-f]{64}$/) });
    await expect.poll(() => copies(), patience).toEqual(["shared"]);
    await aether(`run ${join(operator.folder, "db.toml")}`);
    await expectAllRows();
    await aether(`volume migrate ${id} --driver folder --to ${otherThan(from)} --cold`);
    await expectAllRows();
    await aether("workload remove db --purge --volumes --yes");
    await expect.poll(() => copies(), patience).toEqual([]);
  });

  it.skipIf(isShort || !canRunGuests)(
    "of a machine changes its driver and node while it runs",
    { timeout: 900_000 },
    async () => {
      buildImage();
      writeFileSync(join(operator.folder, "vm.toml"), machine);
      await aether(`run ${join(operator.folder, "vm.toml")}`);
      const script = "sleep 1; sync; echo 3 >/proc/sys/vm/drop_caches; cat /proc/sys/kernel/random/boot_id /data/log";
      const look = async () => (await operator.run("exec", "vm", "--", "sh", "-c", script)).stdout.trim().split("\n");
      await expect.poll(async () => (await look()).length, patience).toBeGreaterThan(1);
      let [boot, ...before] = await look();
      const expectAllWrites = async (): Promise<string | undefined> => {
        await expect.poll(async () => (await look()).length, patience).toBeGreaterThan(before.length + 1);
        const [now, ...numbers] = await look();
        expect((before = numbers).map(Number)).toEqual(numbers.map((_, at) => at + 1));
        return now;
      };
      const { node } = await show("vm.0.data");
      for (const driver of ["shared", "folder"]) {
        expect(await aether(`volume migrate vm.0.data --driver ${driver} --keep-source 0s`)).toContain("vm.0 runs on");
        expect(await expectAllWrites()).toBe(boot);
      }
      const moved = await aether(`volume migrate vm.0.data --to ${otherThan(node)}`);
      expect(moved).toMatch(new RegExp(`checksum [0-9a-f]{16}; ${node} keeps its copy until`));
      expect(await expectAllWrites()).toBe(boot);
      expect(await aether("volume show vm.0.data")).toContain(`${node} (folder) keeps the former data until`);
      expect(await aether(`workload migrate vm --to ${node}`, exit.failed)).toContain("--kept-copy");
      expect(copies("vm.0.data")).toEqual(["a1", "a2"]);
      await aether("volume remove vm.0.data --kept-copy --yes");
      for (const to of [node, otherThan(node)])
        expect(await aether(`workload migrate vm --to ${to} --verify`)).toMatch(/checksum [0-9a-f]{16}/);
      expect(await expectAllWrites()).toBe(boot);
      await expect.poll(() => copies("vm.0.data"), patience).toEqual([otherThan(node)]);
      await aether(`volume migrate vm.0.data --to ${node} --cold`);
      expect(await expectAllWrites()).not.toBe(boot);
    },
  );
});
