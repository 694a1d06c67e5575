import { FeatureLevelRaised } from "@aether/core/internal/cluster/cluster/events";
import { parseDocument } from "@aether/core/internal/metal/fleet-file/read";
import { registry } from "@aether/core/internal/registry";
import { planObjects } from "@aether/core/internal/sources/apply/plan";
import { readFiles } from "@aether/core/internal/sources/file/read";
import { ApplyBench } from "@aether/core/internal/sources/testing/apply-bench";
import { exportTexts } from "@aether/core/internal/sources/testing/files";
import { operator } from "@aether/core/internal/testing/rules-bench";
import { toSpec } from "@aether/core/internal/workloads/file/to-spec";
import { workloads } from "@aether/core/internal/workloads/workload/state";
import { describe, expect, it } from "vitest";
import { pinObject, readClusterFacts } from "./pin-object.ts";
import { finish } from "@aether/core/internal/kernel/steps";

const reference = `example.org/postgres@sha256:${"1".repeat(64)}`;
const workload = (keys = ""): string => `image = "${reference}"\n${keys}`;
const blueprint = (keys = ""): string => `name = "shop"\n[[services]]\nname = "db"\n${workload(keys)}`;

function clusterAt(level: number): ApplyBench {
  const bench = new ApplyBench();
  bench.apply([FeatureLevelRaised.of("home", { from: 8, level })]);
  return bench;
}

/** Applies the file as a git source does. */
async function sync(bench: ApplyBench, text: string) {
  const documents = [{ ...parseDocument("db.toml", text), text }].filter((each) => "tree" in each);
  const read = readFiles(documents, { around: () => ({ env: {}, isFile: () => false, readText: () => "" }) });
  const object = await pinObject(
    read.objects[0]!,
    async ({ file }) => toSpec(file, { image: { reference } }),
    async ({ policy }) => policy,
    (name) => readClusterFacts(bench.world, operator, name),
  );
  const context = { actor: operator, at: bench.now, bits: "0".repeat(32) };
  const planned = finish(planObjects(registry, bench.world, { objects: [object], replace: true }, context));
  if ("rejected" in planned) throw new Error(planned.message);
  expect(planned.plan.faults).toEqual([]);
  bench.apply(planned.events);
  return planned.plan.changes;
}

const requiresVolumes = (changes: Awaited<ReturnType<typeof sync>>): boolean =>
  JSON.stringify(changes[0]!.after).includes('"requireVolumes":true');

describe.each([
  ["a workload file", workload],
  ["a blueprint", blueprint],
])("a container of %s", (_name, file) => {
  it("requires volumes, unless the file asks for the loss", async () => {
    expect(requiresVolumes(await sync(clusterAt(9), file()))).toBe(true);
    expect(requiresVolumes(await sync(clusterAt(9), file("require_volumes = false")))).toBe(false);
  });

  it.for(["", "require_volumes = false"])(
    "is the same in a new cluster that gets its export, with the line '%s'",
    async (line) => {
      const bench = clusterAt(9);
      const declared = await sync(bench, file(line));
      const [exported = ""] = Object.values(exportTexts(bench.world, operator));
      expect(requiresVolumes(await sync(clusterAt(9), exported))).toBe(requiresVolumes(declared));
    },
  );

  it("is not replaced for that default after an upgrade, and gets it with its next update", async () => {
    const bench = clusterAt(8);
    expect(requiresVolumes(await sync(bench, file()))).toBe(false);
    bench.apply([FeatureLevelRaised.of("home", { from: 8, level: 9 })]);
    expect(await sync(bench, file())).toEqual([]);
    expect(requiresVolumes(await sync(bench, file('memory = "1GiB"')))).toBe(true);
  });
});

it("more replicas replace no container that runs without the requirement", async () => {
  const bench = clusterAt(9);
  await sync(bench, workload("require_volumes = false"));
  await sync(bench, workload("replicas = 2"));
  expect(bench.world.get(workloads, "db")?.row).toMatchObject({ revision: 1, spec: { replicas: 2 } });
});

it("a job requires no volumes", async () => {
  expect(requiresVolumes(await sync(clusterAt(9), workload('type = "job"')))).toBe(false);
});
