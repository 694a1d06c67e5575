/** The figures of auctions as markdown. Pure. */
import { windowMs } from "@aether/core/internal/workloads/bid/protocol";
import { headline, headlinesTable, type Headline } from "../headline.ts";
import { highest, median, sum } from "../statistics.ts";
import { fixed, markdown, range, whole } from "../markdown.ts";
import type { AuctionsData, Burst } from "./figures.ts";

export const auctionsBlock = (data: AuctionsData): string =>
  [headlinesTable(auctionHeadlines(data)), ...[bursts, alone, bidders, facts].map((block) => block(data))].join("\n\n");

const allBidders = 5_000;

export function auctionHeadlines({ steps, bidders: all, overbooked, placedTwice, elections }: AuctionsData): readonly Headline[] {
  const inTime = all.find(({ asked }) => asked >= allBidders)?.rounds.map((round) => round.inTime) ?? [];
  return [
    ...steps.flatMap((step) =>
      step.bursts.map((each) => headline(`placements/s, ${whole(step.nodes)} nodes, many ${each.what}`, each.perSecond)),
    ),
    headline(`bids of ${whole(allBidders)} inside ${windowMs} ms, median`, median(inTime)),
    headline("overbooked nodes", overbooked),
    headline("instances placed twice", placedTwice),
    headline("elections", elections),
  ];
}

const bursts = ({ steps }: AuctionsData): string =>
  markdown([
    ["nodes", "at once", "placed/s", "p50 / p99 ms", "leader's CPU ms each", "batches", "log bytes each", "slowest other write"],
    ...steps.flatMap((step) =>
      step.bursts.map(({ what, wanted, placed, batchBytes, ...each }) => [
        whole(step.nodes),
        `${whole(wanted)} ${what}${placed < wanted ? `, **only ${whole(placed)} placed in time**` : ""}`,
        whole(each.perSecond),
        `${whole(each.p50)} / ${whole(each.p99)}`,
        fixed(each.leaderCpuMs, 2),
        batchBytes.length,
        placed < wanted ? "" : whole(loggedBytesEach({ what, placed, batchBytes, ...each })),
        `${whole(each.slowestWriteMs)} ms`,
      ]),
    ),
  ]);

/** All that a placement adds to the log: its auction, its receipt, and the declaration of a workload that has only this instance. */
export function loggedBytesEach(
  burst: Pick<Burst, "what" | "placed" | "batchBytes" | "declarationBytes" | "receiptBytes">,
): number {
  const declared = burst.what === "workloads" ? (burst.declarationBytes ?? 0) : 0;
  return sum(burst.batchBytes) / burst.placed + declared + (burst.receiptBytes ?? 0);
}

const alone = ({ steps }: AuctionsData): string =>
  markdown([
    ["one workload at a time: nodes", "p50 ms", "p99 ms"],
    ...steps.map((step) => [whole(step.nodes), fixed(step.alone.p50, 1), fixed(step.alone.p99, 1)]),
  ]);

const bidders = (data: AuctionsData): string =>
  markdown([
    ["one auction: nodes asked", "bids inside the window", "ms", "CPU ms: leader / all agents"],
    ...data.bidders.map(({ asked, rounds, leaderCpuMs, agentsCpuMs }) => [
      whole(asked),
      range(rounds.map(({ inTime }) => inTime)),
      range(rounds.map(({ ms }) => ms)),
      `${whole(leaderCpuMs)} / ${whole(agentsCpuMs)}`,
    ]),
  ]);

function facts({ steps, scarcity: { wanted, nodes, fit, placed }, list }: AuctionsData): string {
  const all = steps.flatMap((step) => step.bursts);
  const bytes = (key: "declarationBytes" | "receiptBytes"): string => whole(median(all.flatMap((each) => each[key] ?? [])));
  return [
    `- The largest batch has ${whole(highest(all.flatMap(({ batchBytes }) => batchBytes)) / 1024)} KiB.` +
      ` A workload's declaration adds ${bytes("declarationBytes")} bytes to the log, and a receipt ${bytes("receiptBytes")}.`,
    `- ${whole(wanted)} workloads competed for ${nodes} nodes with room for ${whole(fit)}: ${whole(placed)} were placed.`,
    `- The leader lists ${whole(list.workloads)} workloads in ${whole(list.ms)} ms.`,
  ].join("\n");
}
