/** What each release has written is opened by the commands of today, and all of it is there. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { featureLevel } from "@aether/core/internal/cluster/cluster/feature-level";
import { floorLevel } from "@aether/core/internal/old-data/floor";
import type { BackupsAnswer, BackupTaken, RestoreAnswer } from "../../base/context/api.ts";
import { exit } from "../../base/terminal/failure.ts";
import { expectExit } from "../expect-exit.ts";
import { folderOf, fourthFixture, releaseFixtures, seventhFixture, sixthFixture } from "../release-fixtures.ts";
import { ReleasedCluster } from "../released-cluster.ts";

type Fields = Readonly<Record<string, unknown>>;
/** What stays when the same is asked again later: not the index it was read at. */
const settled = (answer: Fields): Fields => Object.fromEntries(Object.entries(answer).filter(([field]) => field !== "index"));
const lines = (text: string): Fields[] =>
  text
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line) as Fields);

/** A removed workload is purged after a week, and its artifacts with it. The hour less covers a run in which the week ends. */
const purgeAfterMs = (7 * 24 - 1) * 3_600_000;

/** A restore's plan without what a purge changes. The things that it would change stay the same. */
function withoutPurged({ digest: _digest, unchanged: _unchanged, kept, ...plan }: Fields): Fields {
  return { ...plan, kept: (kept as Fields[]).filter(({ noun }) => noun !== "artifact") };
}

/** How much of a volume is used is unknown until its agent has measured it again. */
const withoutUsage = (answer: Fields): Fields =>
  JSON.parse(JSON.stringify(answer, (key, value: unknown) => (key === "usedBytes" ? undefined : value))) as Fields;

describe.each(releaseFixtures)("a cluster that version $version has written", (release) => {
  const recordedText = readFileSync(join(folderOf(release), "recorded.json"), "utf8");
  const answers = JSON.parse(recordedText) as { command: string; answer: Fields }[];
  const recorded = new Map(answers.map(({ command, answer }) => [command, answer]));
  const commands = [...recorded.keys()];
  const [first = ""] = commands.flatMap((command) => /^backup show (\w+)$/.exec(command)?.[1] ?? []);
  const recordedOf = (command: string): Fields => recorded.get(command) ?? {};
  const entries = recorded.get("events") as unknown as readonly { at: number; events: readonly Fields[] }[];
  const purgedWorkloads = entries
    .filter(({ at }) => Date.now() > at + purgeAfterMs)
    .flatMap(({ events }) => events.filter(({ type }) => type === "WorkloadRemoved"))
    .map(({ id }) => id);
  const isAged = purgedWorkloads.length > 0;
  // Once the level has risen, the cluster records which secret opens the repository of this release's application.
  const recordedKeys = release === seventhFixture ? 1 : 0;
  let cluster: ReleasedCluster;
  beforeAll(async () => {
    cluster = await ReleasedCluster.open(release);
    const started = await cluster.run("cluster", "start");
    expect(started.code, started.stderr).toBe(exit.done);
  }, 240_000);
  afterAll(() => cluster?.dispose());
  const now = (command: string): Promise<Fields> => cluster.json<Fields>(...command.split(" "));

  it.each([
    ["setting list", "settings list"],
    ["alert threshold list", "thresholds list"],
  ])("answers `aether %s` as it did", async (command, recordedAs) => {
    expect(settled(await now(command))).toMatchObject(settled(recordedOf(recordedAs)));
  });

  it("has its nodes, one of them drained", async () => {
    const wanted = (answer: Fields) =>
      (answer["nodes"] as Fields[]).map(({ name, member, address, duty, left, retired, reason }) => {
        return { name, member, address, duty, left, retired, reason };
      });
    expect(wanted(await now("node list"))).toEqual(wanted(recordedOf("node list")));
    expect(await now("cluster status")).toMatchObject({
      featureLevel: floorLevel,
      quorum: { holds: true, answering: 3 },
      digests: { equal: true },
    });
  });

  it.each([
    ["events", "events"],
    ["cluster history setting/app/count", "history setting/app/count"],
    ["cluster history node/n2", "history node/n2"],
  ])("answers `aether %s` with every entry", async (command, recordedAs) => {
    const past = recorded.get(recordedAs) as unknown as Fields[];
    const answered = await cluster.run(...command.split(" "), "-o", "json");
    expect(lines(answered.stdout).slice(0, past.length)).toEqual(past);
  });

  it("proves its log to the last entry of then, to the same digest", async () => {
    const { chain, to, verified } = recordedOf("audit verify");
    const proof = await now(`cluster audit verify --to-index ${String(to)}`);
    expect(proof).toMatchObject({ verified, to, chain });
  });

  it("has its backups, each sound, and plans the same restores", async () => {
    const listed = recordedOf("backup list --limit 100");
    expect(await now("backup list --limit 100")).toMatchObject({ backups: listed["backups"], drill: listed["drill"] });
    const others = commands.filter((command) => /^backup (show|diff|verify|restore)/.test(command));
    expect(others).toHaveLength(4);
    for (const command of others) {
      const lasting = (answer: Fields) =>
        settled(isAged && command.startsWith("backup restore") ? withoutPurged(answer) : answer);
      const then = recordedOf(command);
      const expected = command.startsWith("backup restore")
        ? { ...then, unchanged: Number(then["unchanged"]) + recordedKeys }
        : then;
      expect(lasting(await now(command)), command).toMatchObject(withoutUsage(lasting(expected)));
    }
  });

  it("knows who was added and who was revoked", async () => {
    const people = [
      { name: "auditor", role: "viewer", renews: false, revoked: null },
      ...(release.featureLevel >= 8 ? [{ name: "ci", program: true, scope: { applications: ["wiki"] } }] : []),
      { name: "oncall", revoked: { by: "admin", reason: "laptop lost" } },
    ];
    const added = ((await now("operator list"))["operators"] as Fields[]).filter(({ addedBy }) => addedBy === "admin");
    expect(added).toMatchObject(release.featureLevel >= 2 ? people : []);
  });

  it("goes on: it is written to, backed up, pushed, restored and undone", async () => {
    // Its log names the remote where it was then.
    if (release.featureLevel >= 2) await cluster.json("cluster", "apply", "--yes", cluster.file);
    expectExit(await cluster.run("node", "undrain", "n2"), exit.done);
    expectExit(await cluster.run("setting", "set", "app/new", "[1]", "--if-version", "0"), exit.done);
    const taken = await cluster.json<BackupTaken>("backup", "trigger");
    // From 0.6.0 on a member has an agent, whose duty has changed too.
    const changes = await cluster.run("backup", "show", taken.commit);
    const removals = [...changes.stdout.matchAll(/^- (\w+) (\S+)$/gm)];
    const purges = removals.filter(([, noun, id]) => (noun === "artifact" ? isAged : purgedWorkloads.includes(id)));
    const ownChanges = release.featureLevel >= 6 ? 3 : 2;
    expect(taken, changes.stdout).toMatchObject({ new: true, changed: ownChanges + recordedKeys + purges.length });
    expectExit(await cluster.run("backup", "push"), exit.done);
    expect(await cluster.json<BackupsAnswer>("backup", "list")).toMatchObject({
      pushed: { commit: taken.commit, remote: cluster.remote },
    });
    // Some releases have run a workload with a volume since then, which this restore removes.
    const consent = release.featureLevel >= 3 ? ["--confirm-volume", "keeper.0.data"] : [];
    const restored = await cluster.json<RestoreAnswer>("backup", "restore", first, "--yes", ...consent);
    expect(restored.things).toBeGreaterThan(5);
    expect((await cluster.run("setting", "show", "app/ratio")).stdout).toBe("-0.125\n");
    const undone = await cluster.run("backup", "restore", taken.commit, "--yes");
    expect(undone.code, undone.stderr).toBe(exit.done);
    expect((await cluster.run("setting", "show", "app/new", "-o", "json")).stdout).toContain("[");
  });

  it("looks back to moments before and after the raises of its level", { timeout: 120_000 }, async () => {
    const { index: before } = recordedOf("settings list") as { index: number };
    await cluster.succeed("setting", "set", "app/between", "1");
    const { index: between } = await now("setting list");
    expect(await now("cluster upgrade --finalize --yes")).toMatchObject({ from: floorLevel, featureLevel });
    await cluster.succeed("setting", "set", "app/raised", "1");
    const { index: after } = await now("setting list");
    await cluster.succeed("setting", "set", "app/last", "1");

    const restoreAt = async (index: unknown): Promise<readonly string[]> => {
      const { stdout } = await cluster.succeed("backup", "restore", "--at-index", String(index), "--dry-run");
      return ["app/between", "app/raised", "app/last"].filter((key) => stdout.includes(key));
    };
    expect(await restoreAt(before)).toEqual(["app/between", "app/raised", "app/last"]);
    expect(await restoreAt(between)).toEqual(["app/raised", "app/last"]);
    expect(await restoreAt(after)).toEqual(["app/last"]);
    expect(await now("cluster status")).toMatchObject({ digests: { equal: true } });
  });

  // oxlint-disable-next-line vitest/no-conditional-tests -- earlier releases had no such data, and a skip would fail the suite
  if (release.featureLevel >= 4)
    it("opens its secret", async () => {
      expect((await cluster.succeed("secret", "get", "db/password")).stdout.trim()).toBe("marlin");
    });

  // oxlint-disable-next-line vitest/no-conditional-tests -- earlier releases had no such data, and a skip would fail the suite
  if (release.featureLevel >= 7)
    it("has the volume of its removed application, with its file", async () => {
      expect((await cluster.succeed("volume", "list", "-o", "json")).stdout).toContain("notes._app.pages");
      expect(readFileSync(join(cluster.clusterFolder, "agents/n3/data/volumes/notes._app.pages/started"), "utf8")).toMatch(
        /\d\d:\d\d/,
      );
    });

  it("has a repository that a new cluster can begin with", async () => {
    const drill = await cluster.run("backup", "drill", "--from-backup", `${cluster.remote}@${first}`);
    expect(drill.code, drill.stderr).toBe(exit.done);
    expect(drill.stdout).toContain(`drill of cluster backup ${first.slice(0, 10)} ok`);
  });
});

it("a cluster from below the floor is paused while a member is missing, until an operator goes on without it", async () => {
  const cluster = await ReleasedCluster.open(fourthFixture);
  onTestFinished(() => cluster.dispose());
  writeFileSync(join(cluster.clusterFolder, "nodes/n3/node.json"), "damaged");
  expect((await cluster.run("cluster", "start", "--timeout", "10s")).code).not.toBe(exit.done);
  await expect
    .poll(async () => (await cluster.run("cluster", "status")).stdout, { timeout: 30_000 })
    .toContain("paused until n3");
  expect((await cluster.run("setting", "set", "app/new", "1")).stderr).toContain("the cluster is paused");
  expect(await cluster.json("cluster", "upgrade", "--finalize", "--yes")).toMatchObject({ featureLevel: floorLevel });
  await cluster.succeed("setting", "set", "app/new", "1");
}, 180_000);

it("a cluster from below the floor is recovered from one of its disks", async () => {
  const cluster = await ReleasedCluster.open(sixthFixture);
  onTestFinished(() => cluster.dispose());
  await cluster.succeed("cluster", "recover", "--from-member", "n1", "--lost", "n2", "--lost", "n3", "--yes");
  expect(await cluster.json("cluster", "status")).toMatchObject({ featureLevel: floorLevel });
  await cluster.succeed("setting", "set", "app/new", "1");
  await cluster.succeed("cluster", "audit", "verify");
}, 180_000);
