import { describe, expect, it } from "vitest";
import { blueprintText } from "../../sources/testing/apply-bench.ts";
import { BackupBench, databaseWith, ownRepository } from "../../sources/testing/backup-bench.ts";
import { exportTexts, objectsIn } from "../../sources/testing/files.ts";
import { serviceVolumeText } from "../../sources/testing/stakes-bench.ts";
import { operator } from "../../testing/rules-bench.ts";
import { WorkloadDeclared } from "../workload/events.ts";
import { workloads } from "../workload/state.ts";
import { fitBackupToLevel } from "./backup-keys.ts";
import { specFeatureLevel } from "./feature-uses.ts";
import type { WorkloadSpec } from "./spec.ts";

const nightly = { cron: "30 2 * * *", timeZone: "UTC" };
const usualRules = { daily: 7, weekly: 4, monthly: 6 };

function running(own: string, cluster?: object): BackupBench {
  const bench = new BackupBench(cluster);
  bench.run(databaseWith(own));
  return bench;
}

describe("a [backup] with only a repository", () => {
  it.each([undefined, {}])("backs up one moment every night, where the cluster's section is %j", (cluster) => {
    expect(running(ownRepository, cluster).policy()).toMatchObject({
      repository: { location: "/own" },
      schedule: nightly,
      method: "snapshot",
      maxPauseMs: 30_000,
      keep: usualRules,
    });
  });

  it("gets the cluster's other keys, and none of its credentials", () => {
    const s3 = { repository: "s3:https://s3.example.com/b", access_key: "${secrets:a}", secret_key: "${secrets:s}" };
    const policy = running(ownRepository, { ...s3, schedule: "0 4 * * *", keep_daily: 30 }).policy();
    expect(policy.repository).toEqual({ location: "/own", password: "${secrets:own/password}" });
    expect(policy).toMatchObject({ schedule: { cron: "0 4 * * *" }, keep: { ...usualRules, daily: 30 } });
  });
});

it.each([
  ["keep_hourly = 2", {}, "keep", { ...usualRules, hourly: 2 }],
  ["", { keep_hourly: 2 }, "keep", { ...usualRules, hourly: 2 }],
  ["keep_monthly = 0", { keep_weekly: 0 }, "keep", { daily: 7 }],
  ["keep_daily = 7", { keep_daily: 30 }, "keep", usualRules],
  ["keep_all = true", {}, "keep", {}],
  [ownRepository, { keep_all: true }, "keep", {}],
  [`${ownRepository}keep_all = true`, {}, "keep", {}],
  ["keep_all = false", { keep_all: true }, "keep", usualRules],
  ['schedule = "0 * * * *"', {}, "schedule", { cron: "0 * * * *", timeZone: "UTC" }],
  ['schedule = "0 3 * * *"', { time_zone: "Asia/Tokyo" }, "schedule", { cron: "0 3 * * *", timeZone: "Asia/Tokyo" }],
  ['schedule = "CRON_TZ=UTC 0 3 * * *"', { time_zone: "Asia/Tokyo" }, "schedule", { cron: "0 3 * * *", timeZone: "UTC" }],
  ['time_zone = "UTC"', { time_zone: "Asia/Tokyo" }, "schedule", nightly],
  ['time_zone = "Asia/Tokyo"', {}, "schedule", { ...nightly, timeZone: "Asia/Tokyo" }],
  ['schedule = "30 2 * * *"', { schedule: "none" }, "schedule", nightly],
  ['schedule = "none"', {}, "schedule", undefined],
  [`${ownRepository}schedule = "none"`, {}, "schedule", undefined],
  ['method = "live"', {}, "method", "live"],
  ['method = "snapshot"', { method: "live" }, "method", "snapshot"],
  ['before = "dump"', { max_pause: "1m" }, "maxPauseMs", 60_000],
  ['max_pause = "30s"', { max_pause: "1m" }, "maxPauseMs", 30_000],
  ['max_pause = "5s"', { max_pause: "1m" }, "maxPauseMs", 5_000],
  ["verify_percent = 10", { verify_percent: 50 }, "verifyPercent", 10],
] as const)("%j over the cluster's %j gives the %s %j, also from an export", (own, cluster, field, value) => {
  const bench = running(own, cluster);
  expect(bench.policy()[field]).toEqual(value);
  expect(bench.plan(exportTexts(bench.world, operator))).toEqual([]);
});

it("a blueprint's policy is merged in the same way, below a service's own keys", () => {
  const bench = new BackupBench({ keep_monthly: 24 });
  const service = `backup = { keep_weekly = 0 }\n${serviceVolumeText()}`;
  bench.run({ "shop.toml": `${blueprintText("shop", service, "db")}[backup]\n${ownRepository}keep_daily = 30` });
  expect(bench.policy()).toMatchObject({ schedule: nightly, method: "snapshot" });
  expect(bench.policy().keep).toEqual({ daily: 30, monthly: 24 });
  expect(bench.plan(exportTexts(bench.world, operator))).toEqual([]);
});

it("a schedule is refused where nobody names a repository", () => {
  expect(new BackupBench().plan(databaseWith('schedule = "@hourly"'))).toEqual([expect.stringContaining("needs a repository")]);
});

describe("a policy as 0.8.0 has stored it", () => {
  const repository = { location: "/own", password: "${secrets:own/password}" };
  const stored = { repository, hookTimeoutMs: 600_000, maxPauseMs: 5_000, keep: {}, keepSnapshots: 3, verifyPercent: 10 };

  function upgraded(fields: object): BackupBench {
    const bench = running("", {});
    const { spec } = bench.world.get(workloads, "db")!.row;
    bench.apply([WorkloadDeclared.of("db", { spec: { ...spec, backup: { ...stored, ...fields } } })]);
    return bench;
  }

  it.each([{}, { schedule: nightly }, { keep: { last: 3 } }])("loses no backup to the nightly ones: %j", (fields) => {
    const bench = upgraded(fields);
    expect(bench.policy()).toMatchObject({ schedule: nightly, method: "snapshot", maxPauseMs: 30_000 });
    expect(bench.policy().keep).toEqual({});
    expect(Object.values(exportTexts(bench.world, operator)).join()).toContain("keep_all = true");
  });

  it("is unchanged by its own file, if that has a schedule and a rule", () => {
    const bench = upgraded({ schedule: nightly, keep: { daily: 30 } });
    expect(bench.policy().keep).toEqual({ ...usualRules, daily: 30 });
    expect(bench.plan(databaseWith(`${ownRepository}schedule = "30 2 * * *"\nkeep_daily = 30`))).toEqual([]);
  });
});

describe("a cluster of feature level 8", () => {
  const specOf = (keys: string) => objectsIn(databaseWith(keys), new BackupBench().world, operator)[0]?.spec as WorkloadSpec;

  it("takes the files that 0.8.0 took", () => {
    const spec = specOf(`${ownRepository}max_pause = "5s"\ntime_zone = "UTC"`);
    expect(specFeatureLevel(fitBackupToLevel(spec, 8))).toBeLessThan(9);
  });

  it.each(['schedule = "none"', "keep_daily = 0", "keep_all = true"])("refuses %s", (keys) => {
    expect(new BackupBench({}, 8).plan(databaseWith(keys))).toEqual([expect.stringContaining("feature_level")]);
  });

  it.each([{ keep_daily: 0 }, { keep_all: true }])("refuses %j in the cluster file", (keys) => {
    const bench = new BackupBench({}, 8);
    expect(bench.try(bench.configuration(keys))).toMatchObject({ reason: "feature_level" });
  });
});
