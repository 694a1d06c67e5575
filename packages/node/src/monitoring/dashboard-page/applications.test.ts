import type { Outage } from "@aether/core/internal/delivery/application/outage";
import type { ServiceShown } from "@aether/core/internal/delivery/application/shapes";
import { expect, it } from "vitest";
import { groupApplications } from "../../../page/text/applications.ts";

const web = { name: "web", application: "shop", state: "running", ready: 2, total: 2, addresses: [] } as unknown as ServiceShown;
const outage: Outage = { id: "web", name: "shop/web", application: "shop", why: "", command: "", outlook: "lasting" };

it.each<[string, Partial<ServiceShown>, readonly Outage[]]>([
  ["running", {}, []],
  ["running", {}, [{ ...outage, outlook: "starting" }]],
  ["down", {}, [outage]],
  ["degraded", { state: "degraded", ready: 1 }, [outage]],
  ["down", { state: "deploying" }, [{ ...outage, rule: "route-failing" }]],
  ["in-maintenance", { isInMaintenance: true }, []],
  ["stopped", { isInMaintenance: true, state: "stopped" }, []],
])("an application is %s with a service that is %j", (state, service, outages) => {
  expect(groupApplications([{ ...web, ...service }], outages)[0]?.state).toBe(state);
});
