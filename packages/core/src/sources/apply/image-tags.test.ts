import { expect, it } from "vitest";
import { parseDocument } from "../../metal/fleet-file/read.ts";
import { registry } from "../../registry.ts";
import { operator } from "../../testing/rules-bench.ts";
import { toSpec } from "../../workloads/file/to-spec.ts";
import { findImageTag } from "../../workloads/spec/image-tag.ts";
import { readFiles } from "../file/read.ts";
import { exportObjects } from "../file/write.ts";
import { ApplyBench } from "../testing/apply-bench.ts";
import { planObjects } from "./plan.ts";
import { finish } from "../../kernel/steps.ts";

const digest = `sha256:${"1".repeat(64)}`;
const pinned = { image: { reference: `example.org:5000/web@${digest}` } };

/** A workload, a service and a job, all with the same digest. */
function objectsWith(ending: string) {
  const image = `image = "example.org:5000/web${ending}"`;
  const blueprint = `name = "shop"\nversion = "1"\n[[services]]\n${image}\n[[jobs]]\nname = "report"\nschedule = "0 3 * * *"\n${image}`;
  const documents = [image, blueprint]
    .map((text) => ({ ...parseDocument("web.toml", text), text }))
    .filter((each) => "tree" in each);
  const { objects } = readFiles(documents, { around: () => ({ env: {}, isFile: () => false, readText: () => "" }) });
  return objects.map(({ kind, name, build }) => ({
    kind,
    name,
    spec: build({ spec: ({ file }) => toSpec(file, pinned), policy: ({ policy }) => policy }),
  }));
}

it.each([
  ["example.org:5000/web", "latest"],
  ["example.org/web:1.4", "1.4"],
  [`example.org/web:1.4@${digest}`, "1.4"],
  [`example.org:5000/web@${digest}`, undefined],
])("%s has the tag %s", (written, tag) => {
  expect(findImageTag(written)).toBe(tag);
});

it("an export has the tag beside the digest, and gives the same objects", () => {
  const { files, faults } = exportObjects(objectsWith(":1.4").map((object) => ({ ...object, artifacts: [] })));
  expect(faults).toEqual([]);
  for (const { text } of files) expect(text).toContain(`web:1.4@${digest}`);
});

it.each([
  [`@${digest}`, ":1.4"],
  [":1.4", `@${digest}`],
])("a tag that only one side has is no change: from %s to %s", (...endings) => {
  const bench = new ApplyBench();
  const counts = endings.map((ending) => {
    const context = { actor: operator, at: bench.now, bits: "0".repeat(32) };
    const planned = finish(planObjects(registry, bench.world, { objects: objectsWith(ending), replace: true }, context));
    if ("rejected" in planned) throw new Error(planned.message);
    expect(planned.plan.faults).toEqual([]);
    bench.apply(planned.events);
    return planned.plan.changes.length;
  });
  expect(counts).toEqual([2, 0]);
});
