import { beforeEach, describe, expect, it } from "vitest";
import { ConfigureCluster } from "../../cluster/cluster/commands.ts";
import { theCluster } from "../../cluster/cluster/state.ts";
import type { Command } from "../../kernel/command.ts";
import { registry } from "../../registry.ts";
import { initialise, memberOf, operator, RulesBench } from "../../testing/rules-bench.ts";
import { DeployApplication } from "../application/commands.ts";
import { ServiceRestored } from "../application/events.ts";
import { serviceBackup } from "../application/restore.ts";
import { releaseOf, rolloutOf } from "../release/testing/releases.ts";
import { SetRouting, SetRoutingMaintenance } from "../routing/commands.ts";
import { defaultDrain } from "../routing/plan.ts";
import { OpenEntrance } from "./commands.ts";
import { entrance } from "./entrance.ts";
import { defaultSettings } from "./settings.ts";
import { readFileSync } from "node:fs";
import { parseClusterFile, redactConfiguration } from "../../config/cluster-file.ts";

const inside = ["10.0.0.0/8"];
const office = ["198.51.100.0/24"];
const refused = {
  reason: "conflict",
  message: expect.stringContaining("hides"),
  hint: expect.stringContaining("PROXY protocol"),
};

const routesFor = (allow?: readonly string[]) => [{ host: "shop.test", path: "/", ...(allow && { allow }) }];
const route = (allow?: readonly string[]) =>
  SetRouting.of("site", {
    routing: { tenant: null, routes: routesFor(allow), sides: [], rules: [], sticky: null, drain: defaultDrain, concurrency: 0 },
  });
const settings = { instances: 1, minAvailable: null, rollout: rolloutOf() };
const releaseFor = (allow: readonly string[]) => ({ ...releaseOf(1), routes: [{ port: 5432, allow }] });

function deploy(allow: readonly string[]): Command {
  const { number: _number, ...content } = releaseFor(allow);
  return DeployApplication.of("shop", { services: [{ name: "web", settings, content }] });
}

const uses: Readonly<Record<string, (networks: readonly string[]) => Command>> = {
  "a route": route,
  "a queued deployment": deploy,
  maintenance: (allow) => SetRoutingMaintenance.of("site", { maintenance: { retryAfterMs: 60_000, allow } }),
  "an entrance": (trustedProxies) => OpenEntrance.of("a1", { settings: { ...defaultSettings, trustedProxies } }),
};

function clusterAt(provider: string): RulesBench {
  const text = readFileSync(new URL(`../../../../../fixtures/clusters/${provider}.toml`, import.meta.url), "utf8");
  const parsed = parseClusterFile(text, { env: { AETHER_SECRET_CLUSTER_SECRET: "correct horse" }, readSecret: () => undefined });
  if ("errors" in parsed) throw new Error(JSON.stringify(parsed.errors));
  const configuration = {
    ...(JSON.parse(JSON.stringify(redactConfiguration(parsed.ok))) as object),
    cluster: { name: "home", size: 1 },
  };
  const cluster = new RulesBench();
  const hash = "7".repeat(64);
  cluster.try({ ...initialise(1), provider, configuration });
  cluster.try({ type: "AdmitNode", id: "n1", member: 1 }, memberOf("n1"));
  cluster.try({ type: "MarkClusterReady", id: "home" });
  cluster.try({ type: "CreateAgentToken", id: hash.slice(0, 12), hash });
  cluster.try({ type: "JoinAgent", id: "a1", hash, key: hash, address: "192.0.2.7" }, memberOf("n1"));
  cluster.try(route());
  return cluster;
}

let bench: RulesBench;
beforeEach(() => {
  bench = clusterAt("hetzner");
});

function setBalancer(isWanted: boolean) {
  const { configuration, configurationIndex: replaces = 0 } = theCluster(bench.world)!.row;
  const sections = configuration as { readonly cloud: object };
  const created = { cluster_id: "ab", ...(isWanted && { load_balancer: "front", load_balancer_address: "203.0.113.99" }) };
  const cloud = { ...sections.cloud, create_load_balancer: isWanted };
  return bench.try(ConfigureCluster.of("home", { configuration: { ...sections, cloud, created }, replaces }));
}

describe.each(Object.entries(uses))("private addresses in %s", (_, use) => {
  it("are refused while Hetzner's load balancer exists, also in the plan of a git source", () => {
    setBalancer(true);
    const command = use(inside);
    expect(bench.try(command)).toMatchObject(refused);
    const context = { actor: operator, at: bench.now, bits: "0".repeat(32), isPlanStep: true } as const;
    expect(registry.command(command.type)?.decide(bench.world, command, context)).toMatchObject(refused);
    setBalancer(false);
    expect(bench.try(command)).toHaveProperty("events");
  });

  it("keep that load balancer away", () => {
    bench.try(use(inside));
    expect(setBalancer(true)).toMatchObject(refused);
  });

  it("go with a load balancer that keeps the visitor's address", () => {
    bench = clusterAt("aws");
    expect(bench.try(use(inside))).toHaveProperty("events");
    expect(setBalancer(true)).toHaveProperty("events");
  });
});

it.each(["10.0.0.5", "172.16.0.0/16", "192.168.1.0/24", "0.0.0.0/1", "::/0", "203.0.113.0/24"])(
  "%s may hold the load balancer",
  (network) => {
    setBalancer(true);
    expect(bench.try(route([...office, network]))).toMatchObject(refused);
  },
);

it("a list of public addresses shuts the load balancer out, and gets a warning", () => {
  bench.try(route(office));
  expect(setBalancer(true)).toHaveProperty("events");
  expect(JSON.stringify(bench.try(deploy(office)))).toContain("admits nobody through the load balancer");
});

describe("a restore", () => {
  const service = { application: "shop", tenant: null, stage: null, settings, total: 1, floor: 1, release: releaseFor(inside) };

  it("leaves out such a service and such an entrance", () => {
    setBalancer(true);
    const opened = { settings: { ...defaultSettings, trustedProxies: inside }, closing: false };
    expect(serviceBackup.restore("web", undefined, service, bench.world)).toContain("create_load_balancer = false");
    expect(entrance.backup?.restore("a1", undefined, opened, bench.world)).toContain("create_load_balancer = false");
  });

  it("is refused if the load balancer has come since it was staged", () => {
    const after = clusterAt("hetzner");
    after.world.apply([ServiceRestored.of("web", service)]);
    after.try(uses["an entrance"]!(inside));
    setBalancer(true);
    expect(serviceBackup.check?.(bench.world, after.world, new Set(["web"]))).toMatchObject(refused);
    expect(entrance.backup?.check?.(bench.world, after.world, new Set(["a1"]))).toMatchObject({ message: refused.message });
  });

  it("keeps the load balancer away before its release is deployed", () => {
    bench.world.apply([ServiceRestored.of("web", service)]);
    expect(setBalancer(true)).toMatchObject(refused);
  });
});
