/** The figures of agents as markdown. Pure. */
import { beatMs } from "@aether/core/internal/cluster/agent-protocol/times";
import { highest, lowest, median } from "../statistics.ts";
import { fixed, markdown, whole } from "../markdown.ts";
import { headlinesTable } from "../headline.ts";
import { agentHeadlines } from "./headlines.ts";
import type { AgentsData, CommitRound, Latency } from "./figures.ts";

export const agentsBlock = (data: AgentsData): string =>
  [
    headlinesTable(agentHeadlines(data)),
    ...[joins, idle, sessions, views, commits, move, storm, detection, inProcess].map((block) => block(data)),
  ].join("\n\n");

const tenths = (value: number): string => fixed(value, 1);
const seconds = (ms: number): string => `${tenths(ms / 1_000)} s`;
const spread = (values: readonly number[], text: (value: number) => string): string =>
  values.length === 0 ? "not measured" : `${text(median(values))} (${text(lowest(values))} to ${text(highest(values))})`;

const joins = ({ joins: { count, perSecond, cpuMs }, telemetryBytes }: AgentsData): string =>
  `${whole(count)} hosts joined at ${whole(perSecond)} a second, for ${tenths(cpuMs)} ms of the members' CPU each. ` +
  `A telemetry sample has ${whole(telemetryBytes)} bytes.`;

const idle = (data: AgentsData): string =>
  markdown([
    ["idle agents", "sessions, leader / others", "% of a core", "all three, heartbeats held", "resident MiB", "log entries"],
    ...data.idle.map((step) => [
      whole(step.agents),
      step.sessions.map(whole).join(" / "),
      step.cpu.map(tenths).join(" / "),
      step.quietCpu === undefined ? "" : tenths(step.quietCpu),
      step.residentMiB.map(whole).join(" / "),
      step.entries,
    ]),
  ]);

const sessions = ({ sessions: count, member, floor }: AgentsData): string =>
  markdown([
    [`${whole(count)} sessions at one process`, "member", "floor"],
    ["handshakes a second", whole(member.handshakesPerSecond), whole(floor.handshakesPerSecond)],
    ["CPU ms a handshake", fixed(member.handshakeCpuMs, 2), fixed(floor.handshakeCpuMs, 2)],
    ["KiB a session", whole(member.sessionKiB), whole(floor.sessionKiB)],
    [
      `% of a core: ${whole((1_000 * count) / beatMs)} heartbeats a second, half with telemetry, all answered`,
      fixed(member.cpu, 2),
      fixed(floor.cpu, 2),
    ],
    [`% of a core, sparse traffic: ${whole(count / 10)} small messages a second, unanswered`, "", fixed(floor.sparseCpu, 2)],
  ]);

const latency = ({ p50, p99 }: Latency): string => `${tenths(p50)} / ${tenths(p99)}`;
const views = (data: AgentsData): string =>
  markdown([
    ["changes a second", "changes", "submitted to view, p50 / p99 ms", "commit acknowledged to view, p50 / p99 ms"],
    ...Object.values(data.views).map((each) => [
      whole(each.perSecond),
      whole(each.changes),
      latency(each.fromSubmission),
      latency(each.fromAcknowledgement),
    ]),
  ]);

const commits = ({ commits: rounds }: AgentsData): string =>
  markdown([
    [
      `${rounds.inFlight} writes in flight, median of ${rounds.with.length} rounds (range)`,
      "per second",
      "p99 ms",
      "members' CPU ms per 1,000",
    ],
    ...(["with", "without"] as const).map((side) => {
      const all = (key: keyof CommitRound): number[] => rounds[side].map((round) => round[key]);
      return [`${side} agents`, spread(all("perSecond"), whole), spread(all("p99"), tenths), spread(all("cpuMs"), tenths)];
    }),
  ]);

const move = ({ move: m }: AgentsData): string =>
  m === undefined
    ? "A follower's death was not measured."
    : `${m.ofLeader ? "The leader" : "A follower"} dies: its ${whole(m.agents)} agents are confirmed after ${seconds(m.confirmedMs)}, ` +
      `and ${whole(m.leasesLapsed)} leases lapse.`;

const storm = ({ storm: s }: AgentsData): string =>
  markdown([
    [`the leader dies, and ${whole(s.agents)} agents reconnect`, ""],
    ["elections", s.elections],
    ["first new commit after", seconds(s.firstCommitMs)],
    ["slowest commit from then on", `${whole(s.slowestCommitMs)} ms`],
    ...Object.entries(s.dials).map(([why, count]) => [`dials after "${why}"`, whole(count)]),
    ["longest stall of the process that holds the agents", `${whole(s.loadStallMs)} ms`],
    ["% of a core: that process / the two members", s.cpu?.map(whole).join(" / ") ?? "not measured"],
    ["all agents confirmed after", s.confirmedMs === null ? "**more than a minute**" : seconds(s.confirmedMs)],
    ["live agents suspected", whole(s.wronglySuspected)],
    ["agents whose lease lapsed", whole(s.leasesLapsed)],
    ["the fleet is judged again after", seconds(highest(s.suspectedMs))],
  ]);

const nomadSource = "https://developer.hashicorp.com/nomad/docs/configuration/server#client-heartbeats";
/** Clients, client TTL and server TTL, as that page lists them. */
const nomad = [
  ["100", "10 to 20 s", "20 to 30 s"],
  ["1,000", "20 to 40 s", "30 to 50 s"],
  ["5,000", "100 to 200 s", "110 to 210 s"],
  ["10,000", "200 to 400 s", "210 to 410 s"],
] as const;

const detection = ({ detection: { suspectedMs, lostMs }, storm: s }: AgentsData): string =>
  [
    markdown([
      ["a node dies", "heartbeat every", "suspected after", "lost after", "first verdict, if the leader dies too"],
      [
        `Aether, ${whole(s.agents)} agents`,
        `${beatMs / 1_000} s`,
        ...[suspectedMs, lostMs, s.suspectedMs].map((ms) => spread(ms, seconds)),
      ],
      ...nomad.map(([clients, every, down]) => [`Nomad, ${clients} clients`, every, "", down, "300 s"]),
    ]),
    "",
    `Nomad was not run: its rows are its [published defaults](${nomadSource}).`,
    "They count from the last heartbeat or the election; Aether's count from the kill.",
  ].join("\n");

const inProcess = (data: AgentsData): string =>
  markdown([
    ["agents in process", "heartbeats, % of a core", "heap KiB a session", "µs to open a session", "µs a change"],
    ...data.inProcess.map((step) => [
      whole(step.agents),
      fixed(step.cpu, 2),
      tenths(step.sessionKiB),
      whole(step.greetingMicros),
      whole(step.changeMicros),
    ]),
  ]);
