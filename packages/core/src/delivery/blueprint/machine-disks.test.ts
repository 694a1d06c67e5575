import { expect, it } from "vitest";
import type { ClusterFacts } from "../../workloads/file/machine-disks.ts";
import { toSpec } from "../../workloads/file/to-spec.ts";
import { fitPart } from "./machine-disks.ts";
import { parseBlueprint } from "./parse.ts";

const text = `name = "shop"
renamed_from = "store"
[[services]]
name = "pc"
renamed_from = "desk"
kind = "vm"
image = "debian"
volumes = [{ name = "root", path = "/", size = "1GiB" }]
`;
const parsed = parseBlueprint(text, { env: {}, isFile: () => false, readText: () => "" });
if ("errors" in parsed) throw new Error(parsed.errors[0]?.message);
const blueprint = parsed.ok;
const service = blueprint.services[0]!;
const existing = toSpec(service.workload.file, {});

it.each<[string, string, Partial<ClusterFacts>]>([
  ["qcow2", "other/pc", { existing }],
  ["qcow2", "pc", { existing }],
  ["folder", "pc", { existing, isRemoved: true }],
  ["folder", "shop/pc", { existing }],
  ["folder", "store/desk", { existing }],
])("a machine's disk gets %s where %s has a raw one (%#)", async (driver, name, facts) => {
  const { file } = await fitPart(blueprint, service, (asked) => ({
    featureLevel: 8,
    existing: undefined,
    ...(asked === name && facts),
  }));
  expect(toSpec(file, {}).template.volumes).toMatchObject([{ driver }]);
});
