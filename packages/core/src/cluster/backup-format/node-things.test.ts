import { expect, it } from "vitest";
import { EntranceOpened } from "../../delivery/ingress/events.ts";
import { FencingSet } from "../../fencing/levels/events.ts";
import { defaultProfile } from "../../kernel/labels.ts";
import { planFleet } from "../../metal/fleet-file/plan.ts";
import { fleetIn } from "../../metal/fleet-file/testing/files.ts";
import { HostKeyTrusted } from "../../metal/host-key/events.ts";
import { aHostKey } from "../../metal/host-key/testing/samples.ts";
import { registry } from "../../registry.ts";
import { memberOf, readyCluster, type RulesBench } from "../../testing/rules-bench.ts";
import { PoolSet } from "../../workloads/pool/events.ts";
import { defaultPool } from "../../workloads/pool/state.ts";
import { AgentLabelled } from "../agent/events.ts";
import { chooseForNewCluster } from "./node-things.ts";
import type { Chosen } from "./plan.ts";
import { planRestore } from "./testing/plan-restore.ts";
import type { WantedThing } from "./thing-files.ts";

const settings = { address: "0.0.0.0", httpPort: 80, httpsPort: 443, proxy: "auto" } as const;

/** The digit tells one host from another. */
function addEntranceNode(bench: RulesBench, name: string, digit: string): void {
  const key = digit.repeat(64);
  bench.try({ type: "CreateAgentToken", id: digit.repeat(12), hash: key, name }, memberOf(name));
  expect(bench.outcome({ type: "JoinAgent", id: name, hash: key, key, address: "192.0.2.1" }, memberOf("n1"))).toContain(
    "AgentJoined",
  );
  bench.world.apply([
    EntranceOpened.of(name, { settings: { ...settings, address: `192.0.2.${digit}` } }),
    HostKeyTrusted.of(name, { key: aHostKey(digit), source: "agent" }),
    FencingSet.of(name, { fencing: { levels: [], key, lock: null } }),
  ]);
}

function clusterWith(hosts: Readonly<Record<string, string>>): RulesBench {
  const bench = readyCluster(3);
  for (const [name, digit] of Object.entries(hosts)) addEntranceNode(bench, name, digit);
  return bench;
}

const backUp = ({ world }: RulesBench): readonly WantedThing[] =>
  registry.nouns.flatMap((noun) =>
    [...world.all(noun)].flatMap(({ id, row }) => (noun.backup ? { noun: noun.name, id, wanted: noun.backup.wanted(row) } : [])),
  );

const listChanges = ({ world }: RulesBench, backup: readonly WantedThing[], chosen: Chosen = () => true) =>
  planRestore(registry, world, backup, chosen).things.map(({ kind, noun, id }) => `${kind} ${noun} ${id}`);

it("a node that is newer than the backup keeps its entrance", () => {
  const backup = backUp(clusterWith({ n1: "1" }));
  const bench = clusterWith({ n1: "1", n2: "2", box: "3" });
  expect(listChanges(bench, backup)).toEqual([]);
  expect(listChanges(bench, backup, (noun) => noun === "entrance")).toEqual([]);
});

it("a node that is newer than the backup keeps its pool and its class", () => {
  const backup = backUp(clusterWith({ n1: "1" }));
  const bench = clusterWith({ n1: "1", box: "3" });
  const objects = fleetIn("[classes.gateway]\nruns_workloads = false\n[pools.edge]\n[pools.spare]");
  bench.try({
    type: "ApplyFleet",
    id: "fleet",
    objects,
    prune: false,
    revision: planFleet(bench.world, objects, false).revision,
  });
  bench.world.apply([AgentLabelled.of("box", { profile: { ...defaultProfile, class: "gateway", pool: "edge" } })]);
  expect(listChanges(bench, backup)).toEqual(["removed pool spare"]);
  expect(listChanges(bench, backup, (_noun, id) => id === "edge")).toEqual(["removed pool edge"]);
});

it("a node that is newer than the backup keeps the pool that selects it by a label", () => {
  const backup = backUp(clusterWith({ n1: "1" }));
  const bench = clusterWith({ n1: "1", box: "3" });
  const labels = { site: "edge" };
  bench.world.apply([
    PoolSet.of("edge", { pool: { ...defaultPool, selector: labels } }),
    AgentLabelled.of("box", { profile: { ...defaultProfile, labels } }),
  ]);
  expect(listChanges(bench, backup)).toEqual([]);
});

it("nothing is created for a node that is gone", () => {
  expect(listChanges(clusterWith({ n1: "1" }), backUp(clusterWith({ n1: "1", n2: "2" })))).toEqual([]);
});

it("nothing is changed for a node that is revoked", () => {
  const bench = clusterWith({ box: "1" });
  const backup = backUp(bench);
  bench.try({ type: "CloseEntrance", id: "box" });
  bench.try({ type: "RevokeAgent", id: "box", reason: "stolen" });
  expect(listChanges(bench, backup)).toEqual([]);
});

it("a node on another host does not get the address of the former host", () => {
  expect(listChanges(clusterWith({ n1: "2" }), backUp(clusterWith({ n1: "1" })))).toEqual([]);
});

it("a node on the same host gets its entrance back, or loses one that was opened since", () => {
  const bench = clusterWith({ n1: "1" });
  const backup = backUp(bench);
  const withoutEntrance = backup.filter(({ noun }) => noun !== "entrance");
  expect(listChanges(bench, withoutEntrance)).toEqual(["removed entrance n1"]);
  bench.try({ type: "CloseEntrance", id: "n1" });
  expect(listChanges(bench, backup, (noun) => noun === "entrance")).toEqual(["changed entrance n1"]);
});

it("a new cluster takes what belongs to a host that joined by hand, and nothing of members or the provider's agents", () => {
  const backup = backUp(clusterWith({ n1: "1", a1: "2", box: "3" })).map((thing) =>
    thing.noun === "agent" && thing.id === "a1" ? { ...thing, wanted: { ...(thing.wanted as object), managed: true } } : thing,
  );
  const ofMember = [
    { noun: "node-pin", id: "n1", wanted: {} },
    { noun: "ownership", id: "entrance/n1", wanted: {} },
  ];
  const taken = chooseForNewCluster(registry, [...backup, ...ofMember]).filter(({ noun }) => noun !== "setting");
  const expected = ["agent box", "entrance box", "fencing box", "host-key box"];
  expect(taken.map(({ noun, id }) => `${noun} ${id}`).toSorted()).toEqual(expected);
  const changes = listChanges(clusterWith({}), taken, (noun) => noun !== "setting");
  expect(changes.toSorted()).toEqual(expected.map((thing) => `created ${thing}`));
});
