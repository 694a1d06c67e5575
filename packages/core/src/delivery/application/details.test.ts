import { expect, it } from "vitest";
import type { Identity } from "../../kernel/event.ts";
import { ApplyBench, blueprintText } from "../../sources/testing/apply-bench.ts";
import { operator } from "../../testing/rules-bench.ts";
import { deployments } from "../deployment/state.ts";
import { deploymentRoutes } from "./routes.ts";

it("several deployments are shown as each is alone, without those that are missing or another tenant's", () => {
  const bench = new ApplyBench();
  bench.applyFiles({ "blog.toml": blueprintText("blog"), "shop.toml": blueprintText("shop") });
  const { get, details } = deploymentRoutes.routes;
  const read = (ids: readonly string[], caller: Identity = operator) =>
    details.read!(bench.world, { query: { ids: ids.join(",") }, caller, now: bench.now } as never);
  const ids = Array.from(bench.world.all(deployments), ({ id }) => id);
  const singly = ids.map((id) => get.read!(bench.world, { params: { id }, caller: operator, now: bench.now } as never));

  expect(singly).toMatchObject([{ id: ids[0] }, { id: ids[1] }]);
  expect(read([...ids, "gone.1"])).toEqual({ deployments: singly });
  expect(read(ids, { name: "ann@bank", role: "operator" })).toEqual({ deployments: [] });
  expect(read(Array.from({ length: 51 }, () => "gone.1"))).toMatchObject({ reason: "invalid" });
});
