/** The main figures of agents, most of them ratios. Pure. */
import { headline, type Headline } from "../headline.ts";
import { median, sum } from "../statistics.ts";
import { whole } from "../markdown.ts";
import type { AgentsData, CommitRound, IdleStep } from "./figures.ts";

/** The cost of one agent in the largest fleet, relative to that in the next smaller one. */
function growth(idle: readonly IdleStep[], added: (step: IdleStep) => number): number {
  const each = (step: IdleStep | undefined): number => (step === undefined ? Number.NaN : added(step) / step.agents);
  return each(idle.at(-2)) > 0 ? each(idle.at(-1)) / each(idle.at(-2)) : Number.NaN;
}

/** Not against the step without agents: a member's own idle CPU drifts, as its code is compiled, by as much as 1,000 agents add. */
const addedCpu = ({ cpu, quietCpu }: IdleStep): number => sum(cpu) - (quietCpu ?? Number.NaN);

export function agentHeadlines({ floor, member, idle, views, commits, move, storm, inProcess }: AgentsData): readonly Headline[] {
  const withAgents = (key: keyof CommitRound): number =>
    median(commits.with.map((round) => round[key])) / median(commits.without.map((round) => round[key]));
  const sizes = (steps: readonly { readonly agents: number }[]): string =>
    `at ${whole(steps.at(-1)?.agents ?? 0)} against ${whole(steps[0]?.agents ?? 0)}`;
  const cpuEach = inProcess.map(({ cpu, agents }) => cpu / agents);
  const addedMiB = (step: IdleStep): number => sum(step.residentMiB) - sum(idle[0]!.residentMiB);
  const largest = idle.at(-1)!;
  return [
    headline("time for all handshakes, against the floor", floor.handshakesPerSecond / member.handshakesPerSecond, "×"),
    headline("memory of a session, against the floor", member.sessionKiB / floor.sessionKiB, "×"),
    headline("CPU of sessions, against the floor with the same traffic", member.cpu / floor.cpu, "×"),
    headline("CPU of sessions, against the floor with sparse traffic", member.cpu / floor.sparseCpu, "×"),
    headline(`the leader's whole CPU with ${whole(largest.agents)} idle agents`, largest.cpu[0], " % of a core"),
    headline("single change to view, p99", views.alone.fromSubmission.p99, " ms"),
    headline(`CPU per agent ${sizes(idle.slice(-2))}`, growth(idle, addedCpu), "×"),
    headline(`memory per agent ${sizes(idle.slice(-2))}`, growth(idle, addedMiB), "×"),
    headline(`CPU per agent ${sizes(inProcess)}, in process`, cpuEach.at(-1)! / cpuEach[0]!, "×"),
    headline("commit rate lost to agents", Math.max(0, 100 * (1 - withAgents("perSecond"))), " %"),
    headline("commit p99 with agents against without", withAgents("p99"), "×"),
    ...(move?.ofLeader ? [headline("agents whose lease lapsed when the leader died", move.leasesLapsed)] : []),
    headline("elections in the storm", storm.elections),
    headline("live agents suspected in the storm", storm.wronglySuspected),
    headline("agents whose lease lapsed in the storm", storm.leasesLapsed),
  ];
}
