/** Shells and copies in what ran on a member before the cluster had signers. */
import { findOpenings } from "@aether/core/internal/identity/admin/openings";
import { makeKey } from "@aether/core/internal/identity/signature/testing/keys";
import { locateAtRest } from "@aether/core/internal/workloads/exec/at-rest";
import { placements } from "@aether/core/internal/workloads/placement/state";
import { GiB } from "@aether/core/internal/workloads/spec/testing/specs";
import { execRefusal } from "@aether/core/internal/workloads/tenant/policy";
import { expect, it } from "vitest";
import { Market } from "./testing/market.ts";

it("only an admin enters an instance of root on a member, running or at rest", async () => {
  const m = new Market("n1");
  await m.run("backup", {}, { user: "root", volumes: [{ name: "data", path: "data", sizeBytes: GiB, driver: "folder" }] });
  m.must("RecordCertificate", "boss", { role: "operator", issue: 0, until: 1e14 });
  m.must("AddOperator", "oncall", { role: "operator" });
  const { row } = m.world.by(placements, "workload", "backup")[0]!;
  const refusals = (name: string) =>
    [
      execRefusal(m.world, { name }, row),
      locateAtRest(m.world, { name }, "backup", { t: "download", placement: "backup.0", path: "data" }),
    ].map((answer) => (answer !== null && "rejected" in answer ? answer.reason : "ok"));
  expect(refusals("oncall")).toEqual(["ok", "ok"]);
  m.must("SetSigners", "current", { policy: { signers: [makeKey("ada").signer], threshold: 1 } });
  expect([...refusals("oncall"), ...refusals("boss")]).toEqual(["forbidden", "forbidden", "ok", "ok"]);
  expect(findOpenings(m.world)).toContain("n1 still runs backup, with a process that names its user");
});
