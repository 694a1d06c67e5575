/** One event of each type. Their golden bytes are in fixtures/events. */
import { DashboardLinkCreated, DashboardSessionEnded, DashboardSessionOpened } from "../events.ts";

const id = "5d".repeat(6);
const name = "ann";
const until = 1_798_165_100_000;
const terms = { role: "viewer", issue: 1, notAfter: 1_829_701_100_000, ttlMs: 43_200_000, direct: false } as const;

export const samples = [
  DashboardLinkCreated.of(id, { name, ...terms, hash: "9c".repeat(32), until }),
  DashboardSessionOpened.of(id, { name, from: "127.0.0.1", until, hash: "7e".repeat(32) }),
  DashboardSessionEnded.of(id, { name, why: "signed-out" }),
];
