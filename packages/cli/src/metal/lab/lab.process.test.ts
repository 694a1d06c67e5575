/** The whole way in QEMU, by the lines of docs/start/six-machines-in-a-lab.md. The tests build on each other. */
import { execFileSync } from "node:child_process";
import { existsSync, readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { allProcesses, wordsOf } from "@aether/node/internal/agent/workloads/runtime/cut-power";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { ManualPage } from "../../testing/manual-page.ts";
import type { BoxShown } from "./list.ts";
import { labObstacle, Tutorial } from "./testing/tutorial.ts";

const manual = new ManualPage("start/six-machines-in-a-lab.md");

// An installation takes a minute, and six where each emulator gets a quarter of a core.
describe.skipIf(labObstacle() !== null)("two machines in a lab", { timeout: 1_500_000 }, () => {
  let page: Tutorial;
  let boxes: readonly BoxShown[] = [];
  let hardDisks: unknown;
  let drained: string | null | undefined;
  let hasFailed = false;

  /** Every write or discard would change the time. Reading 4 GiB of holes would take seconds. */
  const hardDisksNow = () =>
    ["box1", "box2"].map((box) => {
      const { mtimeNs, blocks } = statSync(page.disk(box, "hdd"), { bigint: true });
      const ends = execFileSync("sh", ["-c", '{ head -c 1M "$0"; tail -c 1M "$0"; } | sha256sum', page.disk(box, "hdd")]);
      return { mtimeNs, blocks, ends: ends.toString() };
    });
  const stepsOf = async (at: number) => (await page.history(boxes[at]?.machine ?? null)).map(({ step }) => step);

  beforeAll(async () => {
    page = new Tutorial(2);
    await page.bootstrap(1);
  });
  beforeEach(({ skip }) => skip(hasFailed, "an earlier step has failed"));
  afterEach(({ task }) => void (hasFailed ||= task.result?.state === "fail"));
  afterAll(() => page.close(), 180_000);

  it("refuses what cannot work before it builds anything", async () => {
    expect((await page.run("aether image build", 4)).join("\n")).toContain("loopback only");
    expect((await page.run("aether image build /dev/stick --address 192.0.2.1:8400", 2)).join("\n")).toContain(
      "neither .iso nor .efi",
    );
    expect((await page.run("aether lab list", 3)).join("\n")).toContain("has no lab");
  });

  it("installs both, although one loses its power while its system is written", async () => {
    await page.typeThrough("lab up");
    for (const box of ["box1", "box2"]) page.fillHardDisk(box);
    hardDisks = hardDisksNow();
    await page.typeThrough("apply");
    await page.awaitWriting("box2", "writing the system", 8);
    await page.run(manual.command("aether lab power box2 off").text);
    boxes = await page.boxes();
    expect(boxes[1]).toMatchObject({ power: "off", phase: "installing" });
    expect((await stepsOf(1)).findLast((step) => /^[a-z]/.test(step))).toBe("write");
    await page.run(manual.command("aether lab power box2 on").text);
    await page.typeThrough("machine history");

    boxes = await page.boxes();
    expect(boxes.map(({ phase }) => phase)).toEqual(["active", "active"]);
    const first = await stepsOf(0);
    const second = await stepsOf(1);
    const way = [
      "MachineDiscovered",
      "MachineTested",
      "MachineCommissioned",
      "MachineInstallBegun",
      "MachineInstalled",
      "MachineActivated",
    ];
    expect(first.filter((step) => way.includes(step))).toEqual(way);
    expect(second.filter((step) => way.includes(step))).toEqual(way.toSpliced(3, 0, "MachineInstallBegun"));
  });

  it("has booted each from its SSD, and left the hard disks as they were", async () => {
    for (const { box } of boxes) {
      const starts = (await page.run(`aether lab console ${box}`)).filter((line) => line.includes("BdsDxe: starting"));
      expect(starts[0]).toContain("Misc Device");
      expect(starts.at(-1)).toMatch(/BOOTX64|NVMe/i);
      expect(statSync(page.disk(box, "ssd")).blocks * 512).toBeGreaterThan(200e6);
    }
    expect(hardDisksNow()).toEqual(hardDisks);
  });

  it("runs hello on one, and after its drain on the other", async () => {
    await page.typeThrough("logs hello");
    const where = async () =>
      (await page.json<WorkloadShown>("aether workload show hello")).instances.find(({ ready }) => ready)?.node;
    drained = await where();
    await page.run(`aether node drain ${drained}`);
    await expect.poll(where, { timeout: 300_000, interval: 2_000 }).toBe(drained === "lab-1" ? "lab-2" : "lab-1");
  });

  it("is fenced through its BMC", async () => {
    await page.run(`aether fence start ${drained} --reason test --yes`);
    expect((await page.boxes()).filter(({ power }) => power === "off").map(({ node }) => node)).toEqual([drained]);
  });

  it("leaves no process, file or row", async () => {
    const processes = () =>
      allProcesses().filter(
        ({ pid }) =>
          wordsOf(pid, "environ").includes(`AETHER_HOME=${join(page.shell.folder, "home/.aether")}`) &&
          /qemu|__lab/.test(wordsOf(pid, "cmdline").join(" ")),
      );
    expect(processes()).toHaveLength(3);
    page.skipTo("workload remove");
    await page.typeThrough("lab down");
    expect(processes()).toEqual([]);
    expect([page.files.folder, page.files.password].filter((path) => existsSync(path))).toEqual([]);
    expect(readdirSync(page.shell.folder)).not.toContain("lab.toml");
    expect(await page.json("aether machine list")).toMatchObject({ machines: [] });
    expect(await page.json("aether image token list")).toMatchObject({ tokens: [{ state: "revoked", used: 2 }] });
  });
});
