/** One guest goes back and forth between two nodes. The tests build on each other. */
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { machineNeeds } from "@aether/core/internal/workloads/placement/machine-record";
import { firmwareFiles } from "@aether/core/internal/workloads/spec/firmware";
import { MiB } from "@aether/core/internal/workloads/spec/testing/specs";
import { hashFile } from "@aether/system/internal/hash-file";
import { textIn } from "@aether/system/internal/read-or-empty";
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { loadDriver } from "../../storage/drivers/list.ts";
import { probeNeed } from "../bid/needs.ts";
import { runPath } from "../runtime/launcher.ts";
import { Runtimes } from "../runtime/list.ts";
import { assignmentOf } from "../runtime/testing/task.ts";
import { claimEngineUid } from "../runtime/vm/engine-user.ts";
import { listUefi, probeTpm } from "../runtime/vm/firmware.ts";
import { askMonitor } from "../runtime/vm/qmp.ts";
import { buildImage, canRunGuests, file, linux } from "../runtime/vm/testing/guests.ts";
import { openTpmState } from "../runtime/vm/testing/tpm-state.ts";
import { patience, TwoNodes } from "./testing/two-nodes.ts";

const drivers = ["folder", "qcow2", "shared"] as const;
const places = ["", ...drivers.map((driver) => `/${driver}`)];
/** Appends the next number to a file on each disk, and says so when all have it. */
const writer = `n=$(wc -l </log); while :; do n=$((n + 1)); for at in ${places.map((at) => `${at}/log`).join(" ")}; do
  [ $(wc -l <$at) -ge $n ] || echo $n >>$at; done; sync; echo "wrote $n"; sleep 0.5; done`;

describe.skipIf(!canRunGuests)("a machine between two nodes", { timeout: 300_000 }, () => {
  let [nodes, shared, boot] = [] as unknown as [TwoNodes, string, string];
  const bootOf = (): Promise<string> => nodes.run("cat /proc/sys/kernel/random/boot_id").catch(() => "");
  const volumesOn = ({ dataDir }: TwoNodes["home"]) =>
    readdirSync(join(dataDir, "volumes")).filter((name) => !name.includes("@"));
  const states = async () => [await nodes.home.stateOf(nodes.placement), await nodes.other.stateOf(nodes.view.target.placement)];
  const lastWritten = (): number =>
    Number([...readFileSync(nodes.home.work.logFile(nodes.placement) ?? "", "utf8").matchAll(/wrote (\d+)\s/g)].at(-1)?.[1] ?? 0);

  /** Writes go on, and each disk has all of them, past the guest's cache. */
  async function expectAllWrites(acknowledged = lastWritten()): Promise<void> {
    await expect.poll(lastWritten, patience).toBeGreaterThan(acknowledged + 1);
    await expect.poll(bootOf, { ...patience, interval: 500 }).not.toBe("");
    const count = lastWritten();
    const check = places.map((at) => `seq ${count} >/run/want; head -n ${count} ${at}/log | cmp - /run/want`).join("; ");
    expect(await nodes.run(`echo 3 >/proc/sys/vm/drop_caches; ${check}; echo compared`)).toBe("compared");
  }

  beforeAll(async () => {
    buildImage();
    shared = mkdtempSync(join(tmpdir(), "aether-shared-"));
    mkdirSync(join(shared, "aether-volumes"));
    vi.stubEnv("AETHER_VM_NETWORK", "isolated");
    vi.stubEnv("AETHER_SHARED", shared);
    nodes = new TwoNodes(
      assignmentOf({
        kind: "vm",
        vm: linux,
        image: file("disk.raw"),
        command: ["sh", "-c", `touch ${places.map((at) => `${at}/log`).join(" ")}; ${writer}`],
        resources: { cpuMillis: 1000, memoryBytes: 160 * MiB, diskBytes: 0 },
        volumes: drivers.map((driver) => ({ name: driver, path: `/${driver}`, sizeBytes: 64 * MiB, driver })),
        singleton: true,
        stop: { signal: "SIGTERM", graceMs: 600_000 },
      }),
    );
    await nodes.start();
  }, 400_000);
  afterAll(async () => {
    await nodes.dispose();
    rmSync(shared, { recursive: true });
  });

  it("records its hardware, and a node says what it lacks of that", async () => {
    const machine = await nodes.machine();
    await expectAllWrites(0);
    boot = await bootOf();
    expect(machine).toMatchObject({ type: expect.stringMatching(/^pc-q35-\d/), blockers: [] });
    expect(machine.disks.map(({ id }) => id)).toEqual(["root", "volume0", "volume1", "volume2", "seed"]);
    const runtimes = new Runtimes(nodes.other.dataDir);
    const lacks = (changes = {}) =>
      Promise.all(machineNeeds({ ...machine, ...changes }).map((need) => probeNeed(need, runtimes, () => "", [])));
    expect(await lacks()).toEqual([null, null]);
    expect(await lacks({ type: "pc-q35-99.0", cpuFlags: [...machine.cpuFlags, "amx-next"] })).toEqual([
      "its QEMU does not know the machine type pc-q35-99.0",
      "its CPU lacks amx-next",
    ]);
  });

  it("runs on neither node before the commit, and on the target after it, with its seed, its holes and its CPU", async () => {
    const seedOf = (): Buffer => readFileSync(join(runPath(nodes.home.placeOf(nodes.placement)), "seed.iso"));
    const seed = seedOf();
    const full = await nodes.machine();
    // As if it came from a poorer CPU. No guest uses this flag.
    const machine = { ...full, cpuFlags: full.cpuFlags.filter((flag) => flag !== "arat") };
    await nodes.handOver({ machine });
    expect(await states()).toEqual(["postmigrate", "paused"]);
    expect(nodes.other.work.observe().running).toEqual([`migration/${nodes.id}`]);
    const acknowledged = lastWritten();
    expect(await nodes.decide("committed")).toMatchObject([{ route: "direct" }, { pauseMs: expect.any(Number) }]);
    await expectAllWrites(acknowledged);
    expect([await bootOf(), seedOf().equals(seed), await nodes.machine()]).toEqual([boot, true, machine]);
    expect([volumesOn(nodes.other), await nodes.other.stateOf(nodes.view.source.placement)]).toEqual([[], "gone"]);
    expect(statSync(join(nodes.home.dataDir, "volumes/web.0.folder/disk.raw")).blocks * 512).toBeLessThan(32 * MiB);
    expect(readdirSync(join(shared, "aether-volumes/web.0.shared@epoch"))).toContain("1.3");
    expect(readFileSync(join(nodes.home.dataDir, "volumes/web.0.folder@promoted"), "utf8")).toBe("1.3\n");
    expect([...nodes.home.warnings, ...nodes.other.warnings].filter((line) => line.startsWith("migration"))).toEqual([]);
  });

  const verified = { limits: { pauseMs: 300, bytesPerSecond: null, verify: true } } as const;

  it("with checksums stays at the source when a byte of its copy flips", async () => {
    await expectAllWrites(0);
    const before = await bootOf();
    await nodes.transfer(verified);
    const copy = join(nodes.other.dataDir, "volumes/web.0.folder/disk.raw");
    // Again and again, because the mirror's first pass overwrites it. The guest never does: ext4 leaves the first KiB alone.
    const flipping = setInterval(() => writeFileSync(copy, "x", { flag: "r+" }), 2);
    const { why } = await nodes.home.untilState(nodes.id, "failed").finally(() => clearInterval(flipping));
    expect(why).toMatch(/checksums of the copy on . differ .* at byte 0 of the disk volume0/);
    await expect.poll(() => nodes.home.stateOf(nodes.placement), patience).toBe("running");
    await nodes.decide("aborted");
    await expectAllWrites();
    expect([volumesOn(nodes.other), await bootOf()]).toEqual([[], before]);
  });

  it("with checksums has the same on both nodes although it writes, and QEMU converges under its limit of pause", async () => {
    await nodes.handOver(verified);
    const source = nodes.home.receipt(nodes.id)?.digest;
    const target = nodes.other.receipt(nodes.id)?.digest;
    expect([source, target]).toEqual([expect.stringMatching(/^[0-9a-f]{64}$/), source]);
    const ask = (query: string) => askMonitor(runPath(nodes.home.placeOf(nodes.placement)), query, AbortSignal.timeout(30_000));
    expect(await ask("query-migrate-capabilities")).toContainEqual({ capability: "auto-converge", state: true });
    expect(await ask("query-migrate-parameters")).toMatchObject({ "downtime-limit": 300, "max-bandwidth": 2 ** 40 });
    const acknowledged = lastWritten();
    await nodes.decide("committed");
    await expectAllWrites(acknowledged);
  });

  it("stays paused through restarts of both agents, and goes on at the source after an abort", async () => {
    await nodes.handOver();
    await Promise.all([nodes.home.start(), nodes.other.start()]);
    await Promise.all([nodes.home, nodes.other].map((node) => node.untilState(nodes.id, "failed")));
    expect(await states()).toEqual(["postmigrate", "paused"]);
    await nodes.decide("aborted");
    await expectAllWrites();
    expect([await states(), volumesOn(nodes.other), await bootOf()]).toEqual([["running", "gone"], [], boot]);
  });

  it("goes on at the target when only the next agent there learns of the commit, and says so after a recovery", async () => {
    await nodes.handOver();
    const acknowledged = lastWritten();
    await nodes.other.start();
    await nodes.decide("committed");
    await expectAllWrites(acknowledged);
    expect(await bootOf()).toBe(boot);
    nodes.home.show({ [`migration/${nodes.id}`]: nodes.view });
    expect(nodes.home.receipt(nodes.id)).toEqual({ state: "resumed" });
    nodes.home.show({ [`migration/${nodes.id}`]: undefined });
  });

  it("is not handed over by a node that has lost its leader", async () => {
    await nodes.transfer();
    nodes.home.hasLease = false;
    nodes.home.show();
    expect((await nodes.home.untilState(nodes.id, "failed")).why).toBe("the node has no contact with a leader");
    nodes.home.hasLease = true;
    await expect.poll(() => nodes.home.stateOf(nodes.placement), patience).toBe("running");
    await nodes.decide("aborted");
    await expectAllWrites();
  });

  it("takes a volume's snapshots along while it writes", async () => {
    const volumes = ["folder", "qcow2"] as const;
    const driverOf = (driver: "folder" | "qcow2") => loadDriver(nodes.home.dataDir, { driver });
    async function readSnapshot(driver: "folder" | "qcow2"): Promise<string> {
      const { path } = await (await driverOf(driver)).openSnapshot(`web.0.${driver}`, "before");
      return hashFile(join(path, "disk.raw"));
    }
    for (const driver of volumes) await (await driverOf(driver)).takeSnapshot(`web.0.${driver}`, "before");
    const before = await Promise.all(volumes.map(readSnapshot));
    await nodes.handOver(verified);
    const acknowledged = lastWritten();
    await nodes.decide("committed");
    await expectAllWrites(acknowledged);
    expect(await Promise.all(volumes.map(readSnapshot))).toEqual(before);
    for (const driver of volumes) await (await driverOf(driver)).deleteSnapshot(`web.0.${driver}`, "before");
  });

  it("leaves alone other data at the target", async () => {
    const foreign = join(nodes.other.dataDir, "volumes/web.0.qcow2");
    mkdirSync(foreign);
    await nodes.begin();
    expect((await nodes.other.untilState(nodes.id, "failed")).why).toMatch(/has other data of the volume qcow2/);
    await nodes.decide("aborted");
    expect(volumesOn(nodes.other)).toEqual(["web.0.qcow2"]);
    rmSync(foreign, { recursive: true });
  });

  it("boots from the target's disks with all its writes when both QEMUs die before the commit is known", async () => {
    await nodes.handOver();
    const acknowledged = lastWritten();
    await Promise.all([nodes.home.kill(nodes.placement), nodes.other.kill(nodes.view.target.placement)]);
    await expect.poll(() => nodes.home.report(nodes.placement)?.message, patience).toBe("it waits for the end of its migration");
    expect(await states()).toEqual(["gone", "gone"]);
    await nodes.decide("committed");
    await expect.poll(lastWritten, patience).toBeGreaterThan(0);
    const log = readFileSync(nodes.home.work.logFile(nodes.placement) ?? "", "utf8");
    expect(Number(/wrote (\d+)/.exec(log)?.[1])).toBeGreaterThan(acknowledged);
    await expectAllWrites();
  });

  it("ends at the source, and keeps its disks there, when a recovery has forgotten the migration", async () => {
    await nodes.handOver();
    nodes.home.things = { ...nodes.home.things, [`migration/${nodes.id}`]: undefined };
    await nodes.home.start();
    await expect.poll(() => nodes.home.report(nodes.placement)?.phase, patience).toBe("stopped");
    expect([await nodes.home.stateOf(nodes.placement), existsSync(join(nodes.home.dataDir, "volumes/web.0.folder"))]).toEqual([
      "gone",
      true,
    ]);
  });
});

const [uefi] = await listUefi(false);
const hasFirmware = canRunGuests && uefi !== undefined && (await probeTpm()) === null;

it.skipIf(!hasFirmware)("a machine takes its UEFI variables and its TPM along", { timeout: 400_000 }, async ({ skip }) => {
  buildImage();
  vi.stubEnv("AETHER_VM_NETWORK", "isolated");
  const resources = { cpuMillis: 1000, memoryBytes: 256 * MiB, diskBytes: 0 };
  const vm = { ...linux, firmware: "uefi", tpm: true, tpmKey: "${secrets:tpm}" } as const;
  const nodes = new TwoNodes(assignmentOf({ kind: "vm", command: [], resources, vm }));
  for (const { dataDir } of [nodes.home, nodes.other]) {
    mkdirSync(join(dataDir, "secrets"));
    writeFileSync(join(dataDir, "secrets/tpm"), "k".repeat(32));
  }
  onTestFinished(async () => void (await nodes.dispose()));
  const read = (node: TwoNodes["home"], placement: string, name: string) =>
    readFileSync(join(node.placeOf(placement).folder, name));
  await nodes.start();
  await nodes.machine();
  const isNew = (): boolean =>
    read(nodes.home, nodes.placement, firmwareFiles.variables).equals(readFileSync(uefi?.template ?? ""));
  await expect.poll(isNew, { ...patience, interval: 500 }).toBe(false);
  await nodes.handOver();
  const onBoth = (name: string) =>
    [read(nodes.home, nodes.placement, name), read(nodes.other, nodes.view.target.placement, name)] as const;
  // Before the commit, so a target that dies then has them on its disk.
  expect(Buffer.compare(...onBoth(firmwareFiles.variables))).toBe(0);
  // The seeds of a TPM are random, so two that were made apart share no long run of varied bytes.
  const [sent, received] = onBoth(firmwareFiles.tpm).map((state) => openTpmState(state, "k".repeat(32))) as [Buffer, Buffer];
  const runs = Array.from({ length: Math.floor(sent.length / 32) }, (_, at) => sent.subarray(32 * at, 32 * at + 32));
  const secrets = runs.filter((run) => new Set(run).size > 27);
  expect(secrets.filter((run) => received.includes(run)).length).toBeGreaterThan(secrets.length / 2);
  expect(secrets.filter((run) => onBoth(firmwareFiles.tpm).some((state) => state.includes(run)))).toEqual([]);
  await nodes.decide("committed");
  expect(await nodes.home.stateOf(nodes.placement)).toBe("running");
  skip(process.getuid?.() !== 0, "only root can run QEMU and swtpm as a user of their own, so that was not checked");
  const statuses = readdirSync("/proc").map((pid) => textIn(`/proc/${pid}/status`));
  const uid = await claimEngineUid({ id: nodes.placement }, runPath(nodes.home.placeOf(nodes.placement)));
  const ofUser = statuses.filter((status) => status.includes(`Uid:${`\t${uid}`.repeat(4)}`));
  expect(ofUser.map((status) => /^Name:\s([a-z]+)/.exec(status)?.[1] ?? "").toSorted()).toEqual(["qemu", "swtpm"]);
});
