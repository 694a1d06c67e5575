import { expect, it } from "vitest";
import { defaultBackupPolicy, type BackupPolicy } from "@aether/core/internal/workloads/spec/backup";
import type { Template, WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";
import { specOf } from "@aether/core/internal/workloads/spec/testing/specs";
import { listChangedDefaults, renderChangedDefaults } from "./changed-defaults.ts";

const repository = { location: "/mnt/backups" };
const nightly = { cron: "30 2 * * *", timeZone: "UTC" };
const withPolicy = (policy: Partial<BackupPolicy>): WorkloadSpec => specOf({ backup: { ...defaultBackupPolicy, ...policy } });
const machine = { kind: "vm", vm: {}, image: {} } as Partial<Template>;

function changesOf(spec: WorkloadSpec): readonly string[] {
  const changes = listChangedDefaults([{ name: "db", spec }]).filter(({ workloads }) => workloads.includes("db"));
  return changes.map(({ change }) => change.split(" ").slice(0, 3).join(" "));
}

it("names what a policy with only a repository gains, and that it keeps its backups", () => {
  expect(changesOf(withPolicy({ repository }))).toEqual([
    "backups run nightly,",
    "backups freeze the",
    "the policy takes",
    "all backups are",
  ]);
});

it("names only what is inherited by a policy with its own schedule, method and rule", () => {
  const policy = { repository, schedule: nightly, method: "live", keep: { hourly: 2 } } as const;
  expect(changesOf(withPolicy(policy))).toEqual(["the policy takes", "the keep_… rules"]);
});

it("names a hook with a pipe, and no workload that only follows the cluster's policy", () => {
  expect(changesOf(withPolicy({ before: ["sh", "-c", "pg_dumpall | gzip >dump.gz"] }))).toEqual(["a command that"]);
  expect(changesOf(withPolicy({ before: ["sh", "-c", "pg_dumpall -f dump"] }))).toEqual([]);
  expect(changesOf(specOf())).toEqual([]);
});

it("names a machine whose root disk is no volume, unless it is a job", () => {
  expect(changesOf(specOf({}, machine))).toEqual(["the root disk"]);
  expect(changesOf(specOf({ type: "job" }, machine))).toEqual([]);
});

it("names a workload that writes to a folder of its node, and none that only reads one", () => {
  const mounting = (readOnly: boolean) => specOf({}, { mounts: [{ source: "/srv/files", path: "files", readOnly }] });
  expect(changesOf(mounting(false))).toEqual(["it keeps the"]);
  expect(changesOf(mounting(true))).toEqual([]);
});

it("prints a few names of a long list, and counts the rest", () => {
  const workloads = Array.from({ length: 30 }, (_, index) => ({ name: `db${index}`, spec: withPolicy({ repository }) }));
  expect(renderChangedDefaults(listChangedDefaults(workloads))).toContain("db6, db7 and 22 more: backups run nightly");
});
