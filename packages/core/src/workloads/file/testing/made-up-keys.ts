/**
 * Declares two keys that Aether does not have, and reports what becomes of them. It runs in a worker, because the table is built when its
 * modules load, and the tests share their modules.
 */
import { parentPort } from "node:worker_threads";
import * as Schema from "effect/Schema";
import { key } from "../../../config/toml/keys.ts";
import { between } from "../../../kernel/fields.ts";
import type { World } from "../../../kernel/world.ts";
import { containerKeys } from "../../spec/keys/container.ts";
import { field, free, operatorsOnly, optional, type WorkloadKeys } from "../../spec/keys/declaration.ts";
import { placingKeys } from "../../spec/keys/run.ts";
import * as is from "../../spec/keys/values.ts";

Object.assign(containerKeys, {
  swap_limit: {
    ...key(is.size(0), '"1GiB"', '`"0B"`', "The most swap that it may use."),
    stored: field("template.container.swapLimitBytes", optional(between(1, 2 ** 50)), { omitted: 0 }),
    tenants: operatorsOnly("a node's swap"),
    feature: "cloudMetadata",
  },
} satisfies WorkloadKeys);

Object.assign(placingKeys, {
  pack_tightly: {
    ...key(is.truth, "true", "`false`", "Fills one node before the next."),
    stored: field("packsTightly", optional(Schema.Literal(true)), { omitted: false }),
    tenants: free,
    feature: "cloudMetadata",
  },
} satisfies WorkloadKeys);

const { listFeatureUses, specFeatureLevel, templateFeatureLevel } = await import("../../spec/feature-uses.ts");
const { WorkloadSpec } = await import("../../spec/spec.ts");
const { specRefusal } = await import("../../tenant/policy.ts");
const { parseWorkloadFile } = await import("../parse.ts");
const { renderKeys, renderTenantRows } = await import("../reference.ts");
const { toSpec } = await import("../to-spec.ts");
const { writeWorkload } = await import("../write.ts");

/** Every tenant exists here, with the default policy. */
const world = { get: () => ({ row: {} }) } as unknown as World;
const image = { digest: `sha256:${"0".repeat(64)}`, name: "web" };

function follow(text: string) {
  const parsed = parseWorkloadFile(text, { env: {}, isFile: () => false, readText: () => "" }, "web");
  if ("errors" in parsed) return { errors: parsed.errors.map(({ line, message }) => `${line}: ${message}`) };
  // The Schema drops a field that it does not know.
  const spec = Schema.decodeUnknownSync(WorkloadSpec)(toSpec(parsed.ok.file, { image }));
  return {
    spec,
    exported: writeWorkload(spec, { nameOf: ({ name }) => name }),
    levels: {
      keys: listFeatureUses(spec).map(({ name }) => name),
      member: specFeatureLevel(spec),
      agent: templateFeatureLevel(spec.template),
    },
    tenantRefusal: specRefusal(world, { name: "ann@shop", role: "operator" }, spec)?.message ?? null,
  };
}

const report = {
  swap: follow('image = "web"\nswap_limit = "2GiB"'),
  packed: follow('image = "web"\npack_tightly = true'),
  plain: follow('image = "web"'),
  spelledOut: follow('image = "web"\nswap_limit = "0B"\npack_tightly = false'),
  wrongValue: follow('image = "web"\nswap_limit = true'),
  wrongKind: follow('command = "true"\nswap_limit = "2GiB"'),
  reference: renderKeys(),
  tenantRows: renderTenantRows(),
};
export type Report = typeof report;

parentPort?.postMessage(report, []);
