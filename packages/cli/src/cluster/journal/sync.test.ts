/** Computers that share one cluster, whose rules are the real ones. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { bookKeys } from "@aether/cloud/internal/contract/derivation";
import { nodeLabels } from "@aether/cloud/internal/contract/labels";
import { changeInstallations, readInstallations, type Installation } from "@aether/cloud/internal/hosts/installations";
import { RecordHosts } from "@aether/core/internal/cluster/host-record/commands";
import { emptyHostRecord, hostRecords } from "@aether/core/internal/cluster/host-record/state";
import type { Command } from "@aether/core/internal/kernel/command";
import { readyCluster } from "@aether/core/internal/testing/rules-bench";
import type { Api, CallOptions, ClusterAnswer } from "../../base/context/api.ts";
import type { Connection } from "../../base/context/connection.ts";
import { clusterFolder } from "../../base/home/home.ts";
import { readJournal } from "../../base/home/journal.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { completeRecord, keepUnrecorded, type ReadClaim } from "./complete-record.ts";
import { beginJournal, cloudNodesOf } from "./from-log.ts";
import { fromRecord, layoutOf } from "./layout.ts";
import type { LogFacts } from "./log-facts.ts";
import { publishLayout } from "./publish.ts";
import { syncWith } from "./sync.ts";

const clusterId = "c".repeat(32);
const entry = (name: string) => ({
  [`${name}.address`]: `${name}:7400`,
  [`${name}.peer_address`]: `${name}:7400`,
  [`${name}.login`]: "none",
});
const hosts = { ...entry("alpha"), ...entry("beta"), ...entry("gamma"), "alpha.power_command": "true", "alpha.bundle": "/file" };
const configuration = { cloud: { provider: "hosts", node_port: 7400 }, hosts };
const cluster = { name: "home", clusterId, provider: "hosts", featureLevel: 8, index: 9, configuration } as ClusterAnswer;
const members = [{ name: "n1", member: 4, address: "alpha:7400" }];

const installed = (node: string, host: string): Installation => ({
  id: `${node}.${host}`,
  host,
  labels: { ...nodeLabels({ id: clusterId, name: "home" }, node), [bookKeys.attempt]: "2" },
  createdAt: 1,
});

function openCluster(featureLevel = 8) {
  const bench = readyCluster(1);
  const record = () => bench.world.get(hostRecords, "home")?.row ?? emptyHostRecord;
  const call = async (method: string, path: string, options: CallOptions) => {
    if (method === "POST") return bench.try(options.body as Command);
    return path.startsWith("/v1/host-record") ? record() : { nodes: members, instances: [], agents: [] };
  };
  const member = { endpoint: "alpha:7400", api: { call } as Api, cluster: { ...cluster, featureLevel }, isCurrent: true };
  const computer = () => {
    const home = mkdtempSync(join(tmpdir(), "aether-sync-"));
    onTestFinished(() => rmSync(home, { recursive: true }));
    const folder = clusterFolder(home, "home");
    const shell = { home, env: {}, err: () => undefined } as unknown as Shell;
    const journal = async () => (await readJournal(folder.journal)) ?? beginJournal(cluster, null, 0);
    const installations = () => readInstallations(folder.installations);
    return {
      journal,
      installations,
      install: (node: string, host: string) =>
        changeInstallations(folder.installations, (all) => [...all, installed(node, host)]),
      sync: async (isDryRun = false) =>
        syncWith({ isDryRun, shell, folder, member, connection: {} as Connection }, await journal()),
      publish: async () => publishLayout(member, folder, layoutOf(await journal(), await installations())),
    };
  };
  return { bench, record, first: computer(), second: computer() };
}

it("what an interrupted command has left in the journal reaches the log, and from there the other computers", async () => {
  const { first, second } = openCluster();
  await first.sync();
  await first.install("a1", "beta");
  await first.sync();
  await second.sync();
  expect(await second.installations()).toEqual([installed("a1", "beta")]);
});

it("of two computers that take one host, the later is refused and then follows the log", async () => {
  const { bench, first, second } = openCluster();
  for (const computer of [first, second]) await computer.sync();
  await first.install("a1", "beta");
  await first.publish();
  await second.install("a2", "beta");
  await expect(second.publish()).rejects.toThrow("another computer");
  expect(bench.outcome(RecordHosts.of("home", { nodes: [], installations: [], replaces: 1 }))).toBe("stale");
  await second.sync();
  expect(await second.installations()).toEqual([installed("a1", "beta")]);
});

it("a cluster of an earlier level gets no record, and no command or path is taken from its log", async () => {
  const { record, first } = openCluster(7);
  await first.sync();
  const { identity, hosts: settings } = await first.journal();
  expect(record().revision).toBe(0);
  expect(identity?.nodes).toMatchObject([{ name: "n1", host: { name: "alpha" } }]);
  expect(settings?.inventory[0]).toMatchObject({ name: "alpha", powerCommand: null, bundle: null });
});

it("an old journal is completed from the hosts' claims, and a complete one needs no login", async () => {
  const facts = { cluster, members, agents: [{ name: "a1", standing: "active" }] } as unknown as LogFacts;
  const old = {
    nodes: [{ name: "n1", member: 1, attempt: 1, host: "beta", peerAddress: "beta:7400" }],
    installations: [{ ...installed("n1", "beta"), peerAddress: "beta:7400" }],
  };
  const readClaim = vi.fn<ReadClaim>(async ({ name }) => installed(name === "gamma" ? "a1" : "n1", name));
  const record = await completeRecord(old, facts, [], readClaim);
  expect(record.nodes).toMatchObject([{ member: 4, attempt: 2, peerAddress: "alpha:7400" }]);
  expect(record.installations.map(({ id, abandoned }) => `${id} ${abandoned ?? false}`)).toEqual([
    "n1.alpha false",
    "n1.beta true",
    "a1.gamma false",
  ]);
  readClaim.mockClear();
  await completeRecord(record, facts, [], readClaim);
  expect(readClaim).not.toHaveBeenCalled();
});

it("an installation that has never reached the log outlives a newer record, unless its host is free", async () => {
  const facts = { members, agents: [{ name: "a1", standing: "expected" }] } as unknown as LogFacts;
  const installations = [installed("a1", "alpha"), installed("a2", "beta"), installed("a3", "gamma")];
  const own = { ...fromRecord(emptyHostRecord, configuration, []), installations };
  const readClaim: ReadClaim = async ({ name }) => installations.slice(0, 2).find(({ host }) => host === name) ?? null;
  const keptWith = async (rows: LogFacts | null) =>
    (await keepUnrecorded(emptyHostRecord, own, rows, readClaim)).installations.map(
      ({ id, abandoned }) => `${id} ${abandoned ?? false}`,
    );
  expect(await keptWith(facts)).toEqual(["a1.alpha false", "a2.beta true"]);
  expect(await keptWith(null)).toEqual(["a1.alpha false", "a2.beta false"]);
});

it("a cloud machine that was first seen without a public address gets it later", () => {
  const factsWith = (publicHost?: string) =>
    ({ members: [{ ...members[0], publicHost }], machines: [{ node: "n1", id: "i-1" }] }) as unknown as LogFacts;
  const [node] = cloudNodesOf(factsWith("203.0.113.1"), cloudNodesOf(factsWith(), []));
  expect(node?.machine?.dial).toBe("203.0.113.1:7400");
});

it("a dry run writes nothing into the log, and leaves that to the next command", async () => {
  const { first, record } = openCluster();
  await first.sync();
  await first.install("a1", "beta");
  const { revision } = record();
  await first.sync(true);
  expect(record().revision).toBe(revision);
  await first.sync();
  expect(record().revision).toBeGreaterThan(revision);
});
