import type { ServiceShown } from "@aether/core/internal/delivery/application/shapes";
import { describeProblem, shownServiceState } from "@aether/core/internal/monitoring/finding/shown-state";
import { expect, it, vi } from "vitest";
import type { Api } from "../../base/context/api.ts";
import { withFailingRequests } from "./failing-requests.ts";

const running = (name: string) => ({ name, fullName: `shop/${name}`, state: "running", routes: [{}] }) as unknown as ServiceShown;

it("a list marks the service whose requests fail, by one request for all", async () => {
  const outage = { id: "web", name: "shop/web", rule: "route-failing", why: "its last visitors got errors" };
  const call = vi.fn<Api["call"]>().mockResolvedValue({ state: "down", outages: [outage] });
  const services = await withFailingRequests({ call } as unknown as Api, [running("web"), running("api")]);
  expect(services.map((service) => [shownServiceState(service), describeProblem(service)])).toEqual([
    ["failing", outage.why],
    ["running", undefined],
  ]);
  expect(call.mock.calls.map(([, path]) => path)).toEqual(["/v1/serving?visit=recent"]);
});
