import { expect, it } from "vitest";
import { RaiseFeatureLevel } from "../../cluster/cluster/commands.ts";
import { ClusterInitialised } from "../../cluster/cluster/events.ts";
import { levelFor } from "../../kernel/features.ts";
import { clusterId, memberOf, RulesBench } from "../../testing/rules-bench.ts";
import { entrance } from "./entrance.ts";
import { EntranceOpened, EntranceReported } from "./events.ts";
import { defaultSettings, type EntranceSettings } from "./settings.ts";
import { entrances } from "./state.ts";

const level = levelFor("fixedProxies");
const stamp = { epoch: { generation: 1, index: 1 }, boot: "b".repeat(16), sequence: 1 };

function clusterOf(provider: "local" | "hosts", featureLevel: number) {
  const bench = new RulesBench();
  const { world } = bench;
  world.apply([ClusterInitialised.of("home", { clusterId, size: 1, provider, featureLevel, nextMember: 2, configuration: {} })]);
  const open = (more: Partial<EntranceSettings> = {}) =>
    world.apply([EntranceOpened.of("n1", { settings: { ...defaultSettings, ...more } })]);
  open();
  const proxyInView = (agentLevel = level) => entrance.view?.render(world.get(entrances, "n1")!.row, agentLevel, world);
  return { bench, open, proxyInView };
}

it("a server runs HAProxy, and a local cluster the built-in proxy", () => {
  expect(clusterOf("hosts", level).proxyInView()).toMatchObject({ proxy: "haproxy" });
  expect(clusterOf("local", level).proxyInView()).toMatchObject({ proxy: "builtin" });
});

it("an upgraded entrance keeps the proxy that it runs, also with other settings, until it is given another", () => {
  const { bench, open, proxyInView } = clusterOf("hosts", level - 1);
  const state = { phase: "serving", proxy: "builtin", host: "192.0.2.1", message: "" } as const;
  bench.world.apply([EntranceReported.of("n1", { stamp, state })]);
  expect(proxyInView()).toMatchObject({ proxy: "auto" });
  bench.try(RaiseFeatureLevel.of("home", { level }), memberOf("n1"));
  open({ httpPort: 81 });
  expect([proxyInView(), proxyInView(level - 1)]).toMatchObject([{ proxy: "builtin" }, { proxy: "auto" }]);
  open({ proxy: "haproxy" });
  open();
  expect(proxyInView()).toMatchObject({ proxy: "haproxy" });
});
