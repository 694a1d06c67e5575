import { AuctionClosed, AuctionFailed, AuctionWon } from "../events.ts";

const resources = { cpuMillis: 500, memoryBytes: 2 ** 28, diskBytes: 0 };
const auction = { n: 0, formula: 1, revision: 1, resources, asked: 3, others: [{ reason: "memory", nodes: 1, shortBy: 4_096 }] };

export const samples = [
  AuctionWon.of("web", {
    ...auction,
    placement: "web.0.5f3a9c1e",
    bids: [
      ["a1", 812, 0, 41, 0, 3],
      ["a2", 812, 0, null, 2, null],
    ],
  }),
  AuctionFailed.of("web", auction),
  AuctionClosed.of("web", {}),
];
