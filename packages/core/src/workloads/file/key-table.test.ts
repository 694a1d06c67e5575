import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import { Worker } from "node:worker_threads";
import { beforeAll, describe, expect, it } from "vitest";
import { placedKeys } from "../spec/keys/places.ts";
import { renderTenantRows } from "./reference.ts";
import type { Report } from "./testing/made-up-keys.ts";
import { toSpec } from "./to-spec.ts";

describe("a key that is added to the table, and nowhere else", () => {
  let report: Report;
  beforeAll(async () => {
    const worker = new Worker(new URL("./testing/made-up-keys.ts", import.meta.url));
    [report] = (await once(worker, "message")) as [Report];
  });

  it("is read, stored and exported", () => {
    expect(report.swap.spec?.template.container).toEqual({ swapLimitBytes: 2 * 2 ** 30 });
    expect(report.swap.exported).toEqual({ image: "web", swap_limit: "2GiB" });
    expect(report.packed.spec).toMatchObject({ packsTightly: true });
    expect(report.packed.exported).toEqual({ image: "web", pack_tightly: true });
  });

  it("changes nothing in a file that spells out its default", () => {
    expect(report.spelledOut).toEqual(report.plain);
    expect(report.plain).toMatchObject({ levels: { member: 0, agent: undefined }, tenantRefusal: null });
  });

  it("is refused at its own line", () => {
    expect(report.wrongValue.errors).toEqual(["2: swap_limit must be a size with its unit"]);
    expect(report.wrongKind.errors).toEqual(["2: only a container has swap_limit"]);
  });

  it("needs its feature level of members, and of agents if it is in the template", () => {
    expect(report.swap.levels).toEqual({ keys: ["swap_limit"], member: 9, agent: 9 });
    expect(report.packed.levels).toEqual({ keys: ["pack_tightly"], member: 9, agent: undefined });
  });

  it("is refused to a tenant if it is only for operators", () => {
    expect(report.swap.tenantRefusal).toBe("the people of tenant shop may not use a node's swap");
    expect(report.packed.tenantRefusal).toBeNull();
  });

  it("stands in the reference and in the tenants' guide", () => {
    expect(report.reference).toContain(
      '| `swap_limit = "1GiB"` | The most swap that it may use. | a size with its unit | `"0B"` |',
    );
    const [, , forTenants, , forOperators] = report.tenantRows.split("|");
    expect(forTenants).toContain("`pack_tightly`");
    expect(forOperators).toContain("`swap_limit`");
  });
});

it("no two keys are stored in one field", () => {
  const paths = placedKeys.map(({ storedPath }) => storedPath.join("."));
  expect(paths.filter((path, index) => paths.indexOf(path) < index)).toEqual([]);
});

it("fields that no single key gives keep the places in which a dry run names them", () => {
  const job = toSpec({ schedule: "@daily", tenant: "shop", references: true }, {});
  expect(Object.keys(job).slice(0, 5)).toEqual(["type", "replicas", "schedule", "labels", "tenant"]);
  expect(Object.keys(job.template).slice(0, 4)).toEqual(["kind", "command", "references", "resources"]);
  const daemon = toSpec({ type: "daemon", max_unavailable: 1, on_secret_change: "none" }, {});
  expect(Object.keys(daemon).slice(-3)).toEqual(["limitsRollouts", "onSecretChange", "template"]);
});

it("the reference for tenants lists the keys as they are declared (rewrite it with AETHER_WRITE_DOCS=1)", () => {
  const path = new URL("../../../../../docs/reference/tenant-keys.md", import.meta.url);
  const page = readFileSync(path, "utf8");
  const before = page.slice(0, page.indexOf("| workload, service, job |"));
  const wanted = before + renderTenantRows() + page.slice(page.indexOf("| blueprint |"));
  if (process.env["AETHER_WRITE_DOCS"] === "1") writeFileSync(path, wanted);
  expect(readFileSync(path, "utf8")).toBe(wanted);
});
