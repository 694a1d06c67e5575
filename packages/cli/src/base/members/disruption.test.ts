import { expect, it } from "vitest";
import { silenceShowsMs } from "@aether/core/internal/cluster/disruption/quorum-can-spare";
import { disruptionOf } from "@aether/core/internal/cluster/disruption/state";
import { readyCluster } from "@aether/core/internal/testing/rules-bench";
import type { Api, CallOptions } from "../context/api.ts";
import { exit, Failure } from "../terminal/failure.ts";
import { takeBudgetToReplace } from "./disruption.ts";

it("a member is not replaced while another holds the budget", async () => {
  const api = { call: () => Promise.reject(new Failure(exit.rejected, "refused", "", "quorum_at_risk")) } as unknown as Api;
  await expect(takeBudgetToReplace(api, "n2", 60_000)).rejects.toThrow("refused");
});

it("a replacement that has failed keeps the budget until its stopped member would show as silent", async () => {
  const bench = readyCluster(3);
  const call = async (_method: string, path: string, { body }: CallOptions = {}) => {
    bench.try({ type: path.endsWith("/end") ? "EndDisruption" : "BeginDisruption", id: "members", ...(body as object) });
    return { index: bench.world.index };
  };
  const take = () => takeBudgetToReplace({ call } as unknown as Api, "n2", 600_000);
  const afterFailure = await take();
  await afterFailure("failed");
  expect(disruptionOf(bench.world)?.until).toBe(bench.now + silenceShowsMs);
  const afterSuccess = await take();
  await afterSuccess("done");
  expect(disruptionOf(bench.world)).toBeUndefined();
});
