import { run } from "@aether/cloud/internal/testing/fault-matrix";
import { resourceRequestFor } from "@aether/cloud/internal/contract/resource-request";
import { ClusterConfigured } from "@aether/core/internal/cluster/cluster/events";
import { parseCloudSettings } from "@aether/core/internal/config/cloud-settings";
import { EntranceOpened } from "@aether/core/internal/delivery/ingress/events";
import { shownEntrances } from "@aether/core/internal/delivery/ingress/routes";
import { defaultSettings } from "@aether/core/internal/delivery/ingress/settings";
import { RoutingSet } from "@aether/core/internal/delivery/routing/events";
import { defaultDrain } from "@aether/core/internal/delivery/routing/plan";
import { expect, it } from "vitest";
import { createdResourceTasks } from "./created-resources.ts";
import { cluster } from "./testing/fleet-world.ts";
import { hetzner, settle, worldOf } from "./testing/vendors.ts";

it("the list of entrances names the ports that found no room, and follows each change at once", async () => {
  const vendor = hetzner(1);
  const fleet = await worldOf(vendor, ["fsn1"]);
  const { world } = fleet;
  const cloud = { provider: "hetzner", region: "fsn1", instance_type: "cx23" };
  const settings = parseCloudSettings({ cloud })!;
  const infrastructure = vendor.client().infrastructure!;
  const request = resourceRequestFor({ name: cluster.name, id: "ab".repeat(16) }, settings);
  const firewall = await run(infrastructure.ensureFirewall(request, []));
  const { ref, address } = await run(infrastructure.ensureLoadBalancer(request, [80, 443]));
  const created = { cluster_id: "ab".repeat(16), firewall: firewall.ref, load_balancer: ref, load_balancer_address: address };
  world.apply([
    ClusterConfigured.of(cluster.name, { configuration: { cloud, created } }),
    EntranceOpened.of("n1", { settings: defaultSettings }),
  ]);
  fleet.tasks = () => createdResourceTasks({ world, settings, infrastructure, now: vendor.clock.now });
  const executor = fleet.executor(1);
  const messageWithRoutes = async (count: number) => {
    const routes = Array.from({ length: count }, (_, index) => ({ port: 5000 + 2 * index }));
    const routing = { tenant: null, routes, sides: [], rules: [], sticky: null, drain: defaultDrain, concurrency: 0 };
    world.apply([{ ...RoutingSet.of("db", { revision: 1, routing: { ...routing, routes: [] } }), routing }]);
    await settle(fleet, executor, 1);
    return shownEntrances(world)[0]?.message;
  };

  expect(await messageWithRoutes(44)).toContain("ports of the firewall: no room for port 5086/tcp;");
  expect(await messageWithRoutes(4)).toMatch(/^ports of the load balancer: no room for port 5006;.* TYPE$/);
  world.apply([EntranceOpened.of("n2", { settings: { ...defaultSettings, httpsPort: 8443 } })]);
  expect(await messageWithRoutes(3)).toContain("no room for port 5004;");
  expect(await messageWithRoutes(2)).toBe("");
});
