import { expect, it } from "vitest";
import { planRestore } from "../../cluster/backup-format/testing/plan-restore.ts";
import { ClusterConfigured } from "../../cluster/cluster/events.ts";
import { chosenBy } from "../../cluster/backup-format/plan.ts";
import { registry, secretGrants } from "../../registry.ts";
import { readyCluster } from "../../testing/rules-bench.ts";
import { specOf } from "../spec/testing/specs.ts";
import { WorkloadDeclared } from "../workload/events.ts";
import { SecretSet } from "./events.ts";
import { findRevertedSecrets } from "./restore-impact.ts";
import { sealedSample } from "./testing/samples.ts";

it("a restore names each secret in use that it sets back or removes, with its workloads", () => {
  const { world } = readyCluster(1);
  const environment = { ROTATED: "${secrets:rotated}", SAME: "${secrets:same}", ADDED: "${secrets:added}" };
  world.apply([
    ...["rotated", "same", "added", "unused"].map((name) => SecretSet.of(name, { sealed: sealedSample("B") })),
    WorkloadDeclared.of("db", { spec: specOf({}, { environment }) }),
  ]);
  const values = Object.entries({ rotated: "A", same: "B", unused: "A" });
  const backup = values.map(([id, value]) => ({ noun: "secret", id, wanted: { sealed: sealedSample(value) } }));
  const db = { noun: "workload", id: "db", wanted: { spec: specOf(), state: "running" } };
  const { things } = planRestore(registry, world, [...backup, db], () => true);
  expect(findRevertedSecrets(secretGrants, world, things)).toEqual([
    { name: "added", removed: true, usedBy: ["workload db"] },
    { name: "rotated", removed: false, usedBy: ["workload db"] },
  ]);
});

/** Each secret has the value B, and the backup has the value A of those in `backedUp`. */
function planSecrets(backedUp: readonly string[], only: readonly string[] = []) {
  const { world } = readyCluster(1);
  const policy = { repository: "s3:example.com/backups", password: "${secrets:password}", access_key: "${secrets:s3}" };
  const configuration = { volume_backup: policy, backup: { token: "${secrets:token}" } };
  world.apply([
    ...["password", "s3", "token", "key", "unused"].map((name) => SecretSet.of(name, { sealed: sealedSample("B") })),
    ClusterConfigured.of("home", { configuration }),
    WorkloadDeclared.of("db", { spec: specOf({}, { environment: { KEY: "${secrets:key}" } }) }),
  ]);
  const backup = backedUp.map((id) => ({ noun: "secret", id, wanted: { sealed: sealedSample("A") } }));
  // The type of a workload cannot change, so the restore keeps the present one.
  const db = { noun: "workload", id: "db", wanted: { spec: specOf({ type: "daemon" }), state: "running" } };
  const { things, kept } = planRestore(registry, world, [...backup, db], chosenBy(registry, only));
  return {
    restored: things.flatMap(({ noun, id }) => (noun === "secret" ? id : [])),
    why: (path: string) => kept.find(({ noun, id }) => noun === "secret" && id === path)?.why,
  };
}

it.for([[[]], [["password", "s3", "token", "key"]]])(
  "a restore keeps the secrets of the cluster file and of things that it keeps, where the backup has %j",
  ([backedUp = []]) => {
    const { restored, why } = planSecrets(backedUp);
    expect(restored).toEqual(["unused"]);
    expect(why("s3")).toContain("it is used by the cluster file");
    expect(why("key")).toContain("it is used by workload db");
  },
);

it("a restore of only secrets sets those back that stay in use, and removes none of them", () => {
  expect(planSecrets(["s3"], ["secret"]).restored).toEqual(["s3", "unused"]);
});
