/** Rollouts under real firmware, on one machine that an old release installed. The tests build on each other. */
import { join } from "node:path";
import type { RolloutFacts } from "@aether/core/internal/maintenance/rollout/protocol";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { labObstacle, Tutorial } from "../../metal/lab/testing/tutorial.ts";
import { breakSystem, type Breakage } from "./testing/broken-systems.ts";
import { installByOldRelease, readAgentLog, replaceAgent } from "./testing/released-machine.ts";
import { until, WatchedMachine } from "./testing/watched-machine.ts";

const trialStarts = /starting Boot\w+ "Aether trial"/;
const installed = /^as installed/;
const good = /^release-2:/;

// A boot takes half a minute, and several where the emulator gets a tenth of a core.
describe.skipIf(labObstacle() !== null)("a machine that an old release installed", { timeout: 3_000_000 }, () => {
  let page: Tutorial;
  let machine: WatchedMachine;
  let hasFailed = false;

  const inDiary = async (command: string) => (await page.run(`aether exec diary -- ${command}`)).join("\n");
  const identity = () => inDiary("cat /etc/hostname /etc/machine-id /etc/ssh/ssh_host_ed25519_key.pub");
  const diaryRuns = () => until("diary runs", async () => (await page.shell.run("aether exec diary -- true")).code === 0);

  async function deploy(artifact: string, keys = ""): Promise<void> {
    const text = `[host_deployments.lab]\nsystem = { driver = "image", artifact = "${artifact}" }\nattempts = 10\n${keys}`;
    await page.run(`aether apply - --yes <<'EOF'\n${text}\nEOF`);
  }

  async function deployBroken(breakage: Breakage, keys = ""): Promise<void> {
    const { digest } = await page.json<{ digest: string }>("aether artifact show release-2");
    const system = join(page.files.folder, "../nodes/n1/data/artifacts", digest.slice("sha256:".length));
    const folder = join(page.shell.folder, breakage);
    const file = await breakSystem(breakage, system, join(page.files.folder, "busybox"), folder);
    await page.run(`aether artifact upload ${file} --name ${breakage}`);
    await deploy(breakage, keys);
  }

  /** Returns why, and the logs. */
  async function expectRolledBack(to: RegExp): Promise<string> {
    const { state, target } = await machine.ended();
    expect([state, target.state], target.why).toEqual(["rolled-back", "rolled-back"]);
    expect(await machine.runs()).toMatch(to);
    return [target.why, ...target.evidence.map(({ text }) => text)].join("\n");
  }

  beforeAll(() => {
    page = new Tutorial(1, "", "break-a-release");
    machine = new WatchedMachine(page);
  });
  beforeEach(({ skip }) => skip(hasFailed, "an earlier step has failed"));
  afterEach(async ({ task }) => {
    if (task.result?.state !== "fail") return;
    hasFailed = true;
    console.error(`The console:\n${machine.console.slice(-6_000)}\nThe agent:\n${readAgentLog(page)}`);
    console.error((await page.shell.run("aether lab list; aether events --last 40")).printed.join("\n"));
  });
  afterAll(() => machine.close().then(() => page.close()), 180_000);

  it("is installed", async () => {
    await page.bootstrap(1);
    await installByOldRelease(page);
  });

  it("gets today's agent, and a workload with a volume", async () => {
    await replaceAgent(page);
    await page.typeThrough("cat data/diary");
  });

  it("takes a good release with a small part of its bytes, and keeps its identity and its volume", async () => {
    page.skipTo("mkdir -p site/etc");
    const before = await identity();
    machine.clearConsole();
    await page.typeThrough("apply rollout.toml");
    await machine.reach("trial");
    const rebootedAt = await machine.shows(/reboot: Restarting system/);
    const { target } = await machine.ended();
    await page.typeThrough("cat data/diary");
    const { fetchBytes = Infinity, totalBytes = 0 } = target.facts["stage"] as RolloutFacts;
    console.info(`fetched ${fetchBytes} of ${totalBytes} bytes; ${target.since - rebootedAt} ms from reboot to confirmation`);
    expect(fetchBytes / totalBytes).toBeLessThan(0.15);
    expect([await identity(), machine.boots]).toEqual([before, ["Aether trial"]]);
  });

  it("comes back from a release without a network", async () => {
    page.skipTo("echo release-3");
    machine.clearConsole();
    await page.typeThrough("cat /etc/release");
    expect(machine.boots.slice(0, 2)).toEqual(["Aether trial", "Aether"]);
  });

  it("comes back from a system that panics, although it lost its power while it staged", async () => {
    await deployBroken("panics");
    expect((await machine.reach("stage")).target.step).toBe("stage");
    await machine.cutPower();
    expect(await expectRolledBack(good)).toMatch(/began to boot, and failed[^]*Kernel panic/);
  });

  it("comes back from a system that hangs, with no member in reach", async () => {
    machine.clearConsole();
    await deployBroken("hangs", 'confirm_within = "2m"');
    await machine.reach("trial");
    await machine.shows(trialStarts);
    await machine.withoutMembers(async () => {
      const armedAt = await machine.shows(/on trial: unless it is confirmed within 120 s/);
      const backAt = await machine.shows(/on trial[^]*starting Boot\w+ "Aether" /);
      console.info(`${backAt - armedAt} ms from the start of a watchdog of 120 s to the old system's boot`);
      expect(machine.console).toContain("softdog: Initiating system reboot");
    });
    await expectRolledBack(good);
  });

  it("is reset by its power switch when its kernel freezes before a watchdog runs", async () => {
    machine.clearConsole();
    await deployBroken("freezes", 'confirm_within = "2m"');
    const { since } = (await machine.reach("trial")).target;
    await machine.shows(/Kernel panic/);
    await expectRolledBack(good);
    console.info(
      `${(await machine.ended()).target.since - since} ms from the start of a trial of 120 s to the old system's report`,
    );
    expect(machine.boots).toEqual(["Aether trial", "Aether"]);
  });

  it("stays in its system when the firmware refuses a cut kernel", async () => {
    machine.clearConsole();
    await deployBroken("cut-kernel");
    expect(await expectRolledBack(good)).toContain("never started");
    expect(machine.boots).toEqual(["Aether"]);
  });

  it("is rolled back to the installed system", async () => {
    // A rollout waits only for the instances that were ready before it.
    await page.run("aether run fixtures/workloads/diary.toml");
    page.skipTo("s/release-3/release-2/");
    await page.typeThrough("tail -n 1");
    await expect.poll(() => machine.runs(), { timeout: 120_000 }).toMatch(installed);
  });

  it("is in the old system after a power cut in the trial's boot", async () => {
    machine.clearConsole();
    await deploy("release-2");
    await machine.reach("trial");
    await machine.shows(/on trial/);
    await machine.cutPower();
    await expectRolledBack(installed);
    expect(machine.boots).toEqual(["Aether trial", "Aether"]);
  });

  it("is in the old system after a power cut at the gate", async () => {
    await deploy("release-2", 'probes = [{ command = ["false"] }]');
    expect((await machine.reach("gate")).target.step).toBe("gate");
    await machine.cutPower();
    expect(await expectRolledBack(installed)).toContain("reset before it was confirmed");
  });

  // These steps are short, so the cut may come before their change or after it.
  it.each(["trial", "confirm"])("is in the old or the confirmed system after a power cut at the step %s", async (step) => {
    await diaryRuns();
    await deploy("release-2", step === "trial" ? "" : 'confirm_within = "20m"');
    await machine.reach(step);
    machine.clearConsole();
    await machine.cutPower();
    const { state } = await machine.ended();
    await machine.shows(/starting Boot/);
    await diaryRuns();
    const ends = { completed: "release-2", "rolled-back": "release-1" };
    expect(Object.entries(ends)).toContainEqual([state, await inDiary("sh -c 'cat /etc/release 2>/dev/null || echo release-1'")]);
    console.info(`after a power cut at ${step}: ${state}`);
    if (state === "completed" && step === "trial") await page.run("aether rollout rollback lab --yes");
  });

  it("starts the rescue shell, and is reinstalled with a new system by the old release's installer", async () => {
    await page.run("aether workload remove diary --purge --volumes --yes");
    machine.clearConsole();
    await page.run("aether machine rescue lab-1");
    await machine.shows(/rescue#/);
    await page.run("aether machine rescue lab-1 --end && aether lab wait --timeout 30m");
    await page.run(`sed -i 's/artifact = "debian-lab"/artifact = "release-2"/' lab.toml && aether apply lab.toml --yes`);
    await page.run("aether machine reinstall lab-1 --consent-wipe && aether lab wait --timeout 30m");
    expect(machine.boots.at(-1)).toBe("Aether");
    await page.run("aether run fixtures/workloads/diary.toml");
    expect(await inDiary("cat data/diary")).toBe("lab-1 runs release-2");
  });
});
