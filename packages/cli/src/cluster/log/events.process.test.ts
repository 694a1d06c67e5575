import { readFileSync } from "node:fs";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import type { StatusView } from "../cluster/status.ts";
import type { EntryAnswer, Written } from "../../base/context/api.ts";
import { exit } from "../../base/terminal/failure.ts";
import { expectExit } from "../../testing/expect-exit.ts";
import { writeMany } from "../../testing/many-settings.ts";
import { Operator, type Running } from "../../testing/operator.ts";

const toml = (size: number): string =>
  `[cluster]\nname = "{name}"\nsize = ${size}\n[cloud]\nprovider = "local"\n[backup]\nenabled = false\n`;
const patient = { timeout: 120_000 };
const entriesOf = (text: string): readonly EntryAnswer[] =>
  text
    .split("\n")
    .slice(0, -1)
    .map((line) => JSON.parse(line) as EntryAnswer);
const indexesOf = (text: string): readonly number[] => entriesOf(text).map(({ index }) => index);
const hasNoGap = (indexes: readonly number[]): boolean => indexes.every((index, at) => index - at === indexes[0]);

async function follow(operator: Operator, ...words: readonly string[]): Promise<Running> {
  const follower = operator.begin(["events", "--follow", "-o", "json", ...words]);
  onTestFinished(() => void follower.process.kill("SIGKILL"));
  await follower.sees("following from index");
  return follower;
}

describe("events of three members", patient, () => {
  const operator = new Operator("events", toml(3));
  beforeAll(async () => expectExit(await operator.bootstrap(), exit.done), patient.timeout);
  afterAll(() => operator.dispose());
  const shown = async (...words: readonly string[]) => entriesOf((await operator.run(...words, "-o", "json")).stdout);

  it("--for, --last and --since choose from what history shows", async () => {
    await writeMany(operator.home, 3_300, "a", { keyOf: (at) => (at % 3 === 0 ? "busy" : "other"), bytes: 10 });
    const all = await shown("cluster", "history", "setting/busy");
    expect(all).toHaveLength(1_100);
    const busy = (...words: readonly string[]) => shown("events", "--for", "setting/busy", ...words);
    expect(await busy("--last", "5000")).toEqual(all);
    expect(await busy("--last", "70", "--since", "1h")).toEqual(all.slice(-70));
    const time = all[600]?.at ?? 0;
    expect(await busy("--since", new Date(time).toISOString())).toEqual(all.filter(({ at }) => at >= time));
    const newest = await shown("events", "--last", "3");
    expect(newest.map(({ index }) => index > 3_300)).toEqual([true, true, true]);
  });

  it("a follower whose member is killed before the first event shows what was written meanwhile", async () => {
    const { members } = await operator.json<StatusView>("cluster", "status");
    const follower = await follow(operator, "--for", "setting/late", "--limit", "5");
    follower.process.kill("SIGSTOP");
    process.kill(members.find(({ address }) => follower.stderr().includes(`at ${address}\n`))?.pid ?? Number.NaN, "SIGKILL");
    await writeMany(operator.home, 5, "b", { keyOf: () => "late" });
    follower.process.kill("SIGCONT");
    const { stdout, stderr } = await follower.ended;
    expect(entriesOf(stdout)).toEqual(await shown("cluster", "history", "setting/late"));
    expect(stderr).toContain("reconnected; following from index");
  });

  it("without a quorum a read names --stale, which works", async () => {
    const { members } = await operator.json<StatusView>("cluster", "status");
    process.kill(members.find(({ answers }) => answers)?.pid ?? Number.NaN, "SIGKILL");
    expect((await operator.run("setting", "show", "late")).stderr).toContain("hint: add --stale");
    for (const line of ["setting show late", "setting list", "alert threshold list", "node list", "cluster history node/n1"]) {
      expect(await operator.run(...line.split(" "), "--stale"), line).toMatchObject({ code: exit.done });
    }
  });
});

describe("events of a member that keeps little", patient, () => {
  const operator = new Operator("brief", `${toml(1)}[history]\nkeep = 1000\n`);
  beforeAll(async () => expectExit(await operator.bootstrap(), exit.done), patient.timeout);
  afterAll(() => operator.dispose());
  const large = { keyOf: () => "large", bytes: 60_000 };

  it("a follower waits for a reader that stops, and loses nothing", async () => {
    const follower = await follow(operator);
    follower.process.stdout?.pause();
    await writeMany(operator.home, 500, "a", large);
    const { index } = await operator.json<Written>("setting", "set", "end", "1");
    const readBytes = Number(/rchar: (\d+)/.exec(readFileSync(`/proc/${follower.process.pid}/io`, "utf8"))?.[1]);
    expect(readBytes).toBeLessThan(10e6);
    follower.process.stdout?.resume();
    await expect.poll(() => follower.stdout().includes(`{"index":${index},`), { ...patient, interval: 500 }).toBe(true);
    expect(indexesOf(follower.stdout()).length).toBeGreaterThan(500);
    expect(hasNoGap(indexesOf(follower.stdout()))).toBe(true);
  });

  it("a follower that compaction overtakes stops at the gap and names it", async () => {
    const follower = await follow(operator);
    follower.process.kill("SIGSTOP");
    await writeMany(operator.home, 750, "b", large);
    for (let round = 0; round < 20 && (await operator.json<EntryAnswer>("events", "--limit", "1")).index < 1_500; round++) {
      await writeMany(operator.home, 3_000, `c${round}`, { keyOf: () => "small", bytes: 10 });
    }
    follower.process.kill("SIGCONT");
    const { code, stdout, stderr } = await follower.ended;
    expect([code, hasNoGap(indexesOf(stdout))]).toEqual([exit.notFound, true]);
    // The follower may have been stopped before it was sent anything.
    const first = Number(/following from index (\d+)/.exec(stderr)?.[1]);
    expect(stderr).toContain(`entry ${first + indexesOf(stdout).length} is no longer held`);
    expect(stderr).toMatch(/hint: go on after the gap: aether events --from-index \d+ --follow\n/);
  });

  it.each([
    "cluster history node/n1",
    "cluster history setting/small",
    "events --for node/n1 --from-index 1",
    "events --since 1h",
  ])("%s says what is no longer held", async (line) => {
    expect((await operator.run(...line.split(" "))).stderr).toMatch(/entries before index \d+ are no longer held/);
  });
});
