import { expect, it } from "vitest";
import type { Api } from "../context/api.ts";
import { exit, Failure } from "../terminal/failure.ts";
import { takeBudgetToReplace } from "./disruption.ts";

it("a member is replaced without the budget in a cluster that has none, but not while another holds it", async () => {
  const taken = (reason: Failure["reason"]) => {
    const api = { call: () => Promise.reject(new Failure(exit.rejected, "refused", "", reason)) } as unknown as Api;
    return takeBudgetToReplace(api, "n2", 60_000).then(
      () => "goes on",
      () => "stops",
    );
  };
  expect(await Promise.all([taken("not_found"), taken("feature_level"), taken("quorum_at_risk")])).toEqual([
    "goes on",
    "goes on",
    "stops",
  ]);
});
