/** Host access and limits, with the real rules and controllers. */
import { beforeEach, describe, expect, it } from "vitest";
import { hostGrants } from "@aether/core/internal/workloads/host-grant/state";
import { sumAccount } from "@aether/core/internal/workloads/capacity/ledger";
import { PlacementStopRequested } from "@aether/core/internal/workloads/placement/events";
import { placements } from "@aether/core/internal/workloads/placement/state";
import { workloads } from "@aether/core/internal/workloads/workload/state";
import { Site } from "./testing/site.ts";

const image = `registry.test/a@sha256:${"0".repeat(64)}`;
const blueprint = (keys: string, name = "shop") => `name = "${name}"\n[[services]]\nname = "web"\nimage = "${image}"\n${keys}\n`;
const socket = 'engine_socket = "/var/run/docker.sock"';
let site: Site;

const grant = (id: string, ...access: readonly string[]) => site.refusal({ type: "GrantHostAccess", id, access });
const granted = () => Array.from(site.world.all(hostGrants), ({ id, row }) => `${id}: ${row.access.join()}`);
const addTenant = () => site.must("SetTenant", "acme", { tenant: { quota: {}, vlan: null } });

beforeEach(() => {
  site = new Site();
});

describe("host access", () => {
  it("is refused with the one command that grants what is missing", async () => {
    const text = blueprint(`privileged = true\nhost_network = true\n${socket}`);
    grant("shop", "host-network");
    expect(site.try(site.command(text))).toMatchObject({
      rejection: {
        reason: "forbidden",
        hint: expect.stringMatching(/: aether app access grant shop --privileged --engine-socket$/),
      },
    });
    grant("shop", "privileged", "engine-socket");
    await site.deploy(text);
    expect(site.running()).toBe("web ×1");
  });

  it("is not for a copy, nor for a workload outside the application", async () => {
    grant("shop", "engine-socket");
    await site.deploy(blueprint(socket));
    expect(site.refusal(site.command(blueprint(socket), { copyOf: "shop" }, { name: "shop-pr-1" }))).toMatch(
      /shop-pr-1 has no grant/,
    );
    const { service: _service, ...spec } = site.world.get(workloads, "web-r1")?.row.spec ?? {};
    expect(site.refusal({ type: "DeclareWorkload", id: "shop", spec })).toMatch(/^forbidden: only an application/);
  });

  it("is neither given nor got by a tenant", async () => {
    addTenant();
    const command = { type: "GrantHostAccess", id: "shop", access: ["privileged"] };
    expect(site.refusal(command, { name: "ann@acme", role: "operator" })).toMatch(/^forbidden/);
    grant("shop", "privileged");
    expect(site.refusal(site.command(blueprint("privileged = true"), { tenant: "acme" }))).toMatch(/^forbidden: .* tenant acme/);
    await site.deploy(blueprint("", "blog"), undefined, { tenant: "acme" });
    expect(grant("blog", "privileged")).toMatch(/^forbidden: blog belongs to tenant acme/);
  });

  it("stops the instances when it is revoked, and they return with the grant", async () => {
    grant("shop", "engine-socket", "privileged");
    await site.deploy(blueprint(socket));
    site.must("RevokeHostAccess", "shop", { access: ["privileged"] });
    await site.pass(5_000);
    expect(site.running()).toBe("web-r1 ×1");
    site.must("RevokeHostAccess", "shop", { access: ["engine-socket"] });
    await site.pass(5_000);
    expect(site.running()).toBe("");
    grant("shop", "engine-socket");
    await site.pass(5_000);
    expect(site.running()).toBe("web-r1 ×1");
  });

  it("that a pending update lacks does not hold up the stop for a move of the data", async () => {
    const stateful =
      'volumes = [{ name = "data", path = "/data" }]\nroutes = [{ host = "shop.test" }]\nports = [{ name = "http", to = 80 }]';
    grant("shop", "engine-socket");
    await site.deploy(blueprint(stateful));
    await site.pass(30_000);
    site.try(site.command(blueprint(`${stateful}\n${socket}\nmemory = "900GiB"`)));
    await site.pass(1_000);
    site.must("RevokeHostAccess", "shop", { access: ["engine-socket"] });
    site.apply(site.world.by(placements, "workload", "web").map(({ id }) => PlacementStopRequested.of(id, {})));
    await site.pass(10_000);
    expect(site.events("PlacementStopOrdered")).toMatchObject([{ reason: "moved" }]);
  });

  it("stops also an instance whose hook leave never passes", async () => {
    site.reportOf = () => ({ peerData: "none" });
    grant("shop", "engine-socket");
    await site.deploy(blueprint(`${socket}\ninstances = 2\npeers = { leave = "false" }`));
    await site.pass(20_000);
    await site.order("ScaleService", "web", { total: 1, cause: "a test" });
    await site.pass(5_000);
    expect(site.events("PlacementStopOrdered")).toEqual([]);
    site.must("RevokeHostAccess", "shop", { access: ["engine-socket"] });
    await site.pass(5_000);
    expect(site.events("PlacementStopOrdered")).toHaveLength(2);
  });

  it("follows a rename, and ends with the application", async () => {
    grant("shop", "engine-socket");
    await site.deploy(blueprint(socket));
    site.must("RenameApplication", "shop", { to: "store" });
    await site.pass(5_000);
    expect([granted(), site.running()]).toEqual([["store: engine-socket"], "web-r1 ×1"]);
    site.must("RemoveService", "web", {});
    await site.pass(60_000);
    expect(granted()).toEqual([]);
  });
});

describe("a limit apart from the reservation", () => {
  const keys = 'memory = "64MiB"\nmemory_limit = "none"\ncpu = 0.05\ncpu_limit = 2';

  it("is not reserved", async () => {
    await site.deploy(blueprint(`${keys}\nconstraints = { nodes = ["a1"] }`));
    expect(sumAccount(site.world, "node", "a1").reserved).toMatchObject({ cpuMillis: 50, memoryBytes: 64 * 2 ** 20 });
  });

  it("is refused for a tenant, also to an operator", () => {
    addTenant();
    expect(site.refusal(site.command(blueprint(keys), { tenant: "acme" }))).toMatch(/a tenant's workload cannot have cpu_limit/);
  });

  it("is not below the reservation", () => {
    expect(() => site.command(blueprint('memory = "1GiB"\nmemory_limit = "512MiB"'))).toThrow("memory_limit is below memory");
  });
});
