import { expect, it } from "vitest";
import { serviceText } from "../../delivery/deployments/testing/site.ts";
import { whyHandlers } from "./handlers.ts";
import { WhySite } from "./testing/why-site.ts";

it("parallel questions beyond a caller's share wait for their turn", async () => {
  const site = new WhySite();
  await site.deploy(serviceText(1));
  const telemetry = { ownTraffic: () => undefined, readRecentTraffic: async () => ({ countsOf: () => [] }) };
  const parts = { store: site.source, clock: () => site.clock.now(), telemetry };
  const request = { query: { thing: "unknown", consistency: "stale" }, caller: { name: "ann@shop", role: "operator" } };
  const [explain] = whyHandlers();
  const answers = await Promise.all([1, 2, 3, 4].map(async () => explain!.serve(parts as never, request as never)));
  expect(answers).toMatchObject(answers.map(() => ({ reason: "not_found" })));
});
