import { hostDefaults } from "@aether/core/internal/delivery/ingress/defaults";
import { defaultProfile } from "@aether/core/internal/kernel/labels";
import { defaultSettings, type EntranceSettings } from "@aether/core/internal/delivery/ingress/settings";
import { expect, it } from "vitest";
import { listLooseEnds } from "../../base/repository/not-restored.ts";
import { commands, groups } from "../../commands.ts";
import { withFlags } from "../../delivery/ingress/entrance-settings.ts";
import { parseCommandLine } from "../../base/terminal/parse.ts";
import { leftBehind } from "./left-behind.ts";

const agent = (id: string, more: object = {}) => ({
  noun: "agent",
  id,
  wanted: { key: "ab", profile: defaultProfile, duty: "on-duty", reason: "", revoked: false, ...more },
});
const entrance = (id: string, settings: EntranceSettings = defaultSettings) => ({
  noun: "entrance",
  id,
  wanted: { settings, closing: false },
});
const volume = (id: string, node: string, driver = "folder") => ({ noun: "volume", id, wanted: { node, driver, used: true } });
const parse = (command: string) => parseCommandLine(command.split(" ").slice(1), commands, groups);

it("names what ended with the old cluster's machines, and nothing that a box brings back", () => {
  const things = [
    agent("a1", { managed: true, profile: { ...defaultProfile, labels: { rack: "r7" }, limits: { cpuMillis: 500 } } }),
    agent("box1", { profile: { ...defaultProfile, pool: "batch" } }),
    agent("box2", { duty: "drained", reason: "reboot 0000abcd" }),
    ...[entrance("a1"), entrance("box1")],
    ...[volume("db.0.data", "a1"), volume("db.1.data", "box1"), volume("web.0.data", "a1", "nfs")],
    volume("cache.0.data", "a1"),
    { noun: "workload", id: "db", wanted: { spec: { backup: { repository: {} } }, state: "running" } },
    ...["receiver", "feed", "chassis", "metrics-export"].map((noun) => ({ noun, id: "ops", wanted: {} })),
  ];
  const typed = leftBehind(things).map(({ command }) => command);
  expect(typed.slice(0, 8)).toEqual([
    "aether cluster scale --agents 1",
    "aether node label a1 rack=r7 --max-cpu 500m",
    "aether node undrain box2",
    "aether ingress open a1",
    "aether volume restore db.0.data",
    "aether volume remove cache.0.data",
    "aether volume backup list VOLUME --refresh",
    "aether alert receiver resume ops",
  ]);
  for (const command of typed) parse(command);
});

it("an entrance's command gives it the settings that it had", () => {
  const settings: EntranceSettings = {
    address: "10.0.0.7",
    httpPort: 8080,
    httpsPort: 8443,
    proxy: "haproxy",
    virtual: { address: "192.0.2.10", routerId: 7, interface: "eth1" },
    trustedProxies: ["10.0.0.0/24"],
    proxyProtocol: true,
    limits: { headerBytes: 65_536, queueMs: 1_500 },
  };
  const parsed = parse(leftBehind([entrance("a1", settings)])[0]?.command ?? "");
  expect("call" in parsed && withFlags(parsed.call, hostDefaults)).toEqual(settings);
});

it("leaves out an entrance that the new member opens itself, and the address and load balancer of the old place", () => {
  const usual = { ...defaultSettings, address: "10.0.0.7" };
  const balanced = {
    ...usual,
    httpPort: 81,
    loadBalancers: ["old"],
    trustedProxies: ["10.0.0.0/8"],
    proxyProtocol: true,
  } as const;
  expect(leftBehind([entrance("n1", usual), entrance("n2", balanced)], 0, true)[0]).toEqual({
    what: expect.stringContaining("it was behind old"),
    command: "aether ingress open n2 --http-port 81",
  });
});

it("leaves out the usual entrances of a cluster on this computer", () => {
  const local = { ...defaultSettings, address: "127.0.0.2", httpPort: 8_080, httpsPort: 8_443 };
  const atHostPorts = { ...defaultSettings, address: "127.0.0.3" };
  expect(leftBehind([entrance("n2", local), entrance("n3", atHostPorts)], 0, true)).toEqual(leftBehind([], 0, true));
  expect(leftBehind([entrance("n2", { ...local, httpPort: 81 })], 0, true)[0]?.command).toContain("--http-port 81");
});

it("names one restore for all volumes of an application", () => {
  const spec = { service: "db", backup: { repository: {} }, template: { kind: "process", volumes: [] } };
  const things = [
    ...["db.0.data", "db.1.data"].map((id) => volume(id, "n1")),
    { noun: "app-service", id: "db", wanted: { application: "shop" } },
    { noun: "workload", id: "db", wanted: { spec, state: "running" } },
  ];
  const typed = leftBehind(things).map(({ command }) => command);
  expect(typed.slice(0, 2)).toEqual(["aether app restore shop", "aether operator add NAME"]);
});

it("each thing that a restore has kept gets a command", () => {
  const whys = ["nodes are not removed by a restore: aether node shutdown NODE does it", "its tenant cannot change"];
  expect(listLooseEnds({ kept: whys.map((why) => ({ noun: "agent", id: "a1", why })) })).toEqual([
    { what: "agent a1: nodes are not removed by a restore", command: "aether node shutdown NODE" },
    { what: "agent a1: its tenant cannot change", command: "aether events --for agent/a1" },
  ]);
});
