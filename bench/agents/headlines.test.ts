import { expect, it } from "vitest";
import type { AgentsData } from "./figures.ts";
import { agentHeadlines } from "./headlines.ts";
import { inProcessStep } from "./measure.ts";
import { agentsBlock } from "./tables.ts";

const costs = { handshakesPerSecond: 600, handshakeCpuMs: 1, sessionKiB: 70, cpu: 1 };
const times = { changes: 500, perSecond: 50, fromSubmission: { p50: 5, p99: 20 }, fromAcknowledgement: { p50: 0, p99: 9 } };
const round = { perSecond: 1_000, p99: 10, cpuMs: 50 };
const detection = { suspectedMs: [10_000], lostMs: [] };
const idle = (agents: number, cpu: number) => ({
  agents,
  cpu: [cpu],
  quietCpu: 2,
  residentMiB: [100 + agents / 50],
  sessions: [agents],
  entries: 0,
});
const good: AgentsData = {
  telemetryBytes: 2_000,
  joins: { count: 4_000, perSecond: 100, cpuMs: 5 },
  idle: [idle(0, 2), idle(1_000, 3), idle(5_000, 6)],
  sessions: 2_000,
  floor: { ...costs, sparseCpu: 0.9 },
  member: costs,
  views: { alone: times, loaded: times },
  commits: { inFlight: 64, with: [round], without: [round] },
  detection,
  move: { agents: 1_667, confirmedMs: 6_000, leasesLapsed: 0 },
  storm: {
    ...detection,
    agents: 5_000,
    dials: {},
    loadStallMs: 9,
    elections: 1,
    firstCommitMs: 900,
    slowestCommitMs: 50,
    confirmedMs: 8_000,
    wronglySuspected: 0,
    leasesLapsed: 0,
  },
  inProcess: [1, 4].map((n) => ({ agents: 5_000 * n, cpu: n, sessionKiB: 4, greetingMicros: 20, changeMicros: 50 })),
};

it.each<[string, Partial<AgentsData>]>([
  ["handshakes", { member: { ...costs, handshakesPerSecond: 450 } }],
  ["CPU per agent at 5,000 against 1,000", { idle: good.idle.with(2, { ...idle(5_000, 6), quietCpu: 0 }) }],
  ["commit rate", { commits: { ...good.commits, with: [{ ...round, perSecond: 940 }] } }],
  ["commit p99", { commits: { ...good.commits, with: [{ ...round, p99: 10.6 }] } }],
  ["elections", { storm: { ...good.storm, elections: 2 } }],
])("a worse figure changes its own headline and no other: %s", (what, worse) => {
  const before = agentHeadlines(good);
  const changed = agentHeadlines({ ...good, ...worse }).filter(({ measured }, row) => measured !== before[row]?.measured);
  expect(changed).toMatchObject([{ what: expect.stringContaining(what) }]);
});

it("a cost that noise has made negative counts as not measured", () => {
  expect(agentsBlock({ ...good, member: { ...costs, sessionKiB: -3 } })).toMatch(/memory of a session.*not measured/);
});

it("the scripted agents still get every view and lease from the members' code", async () => {
  expect(await inProcessStep(20, 100)).toMatchObject({ agents: 20 });
}, 120_000);
