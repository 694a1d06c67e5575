import type { JobShown } from "@aether/core/internal/storage/backup/shapes";
import { followedFault } from "@aether/core/internal/storage/job/limits";
import { expect, it } from "vitest";
import { findCause, listBackups, type Session } from "./api.ts";

it.for([{ fault: "given up", faultKind: "taken-along" }, { fault: `${followedFault}db.0.data has failed: a disk is full` }])(
  "a job that was taken along is not the cause of its set's failure: $fault",
  (outcome) => {
    const jobs = [
      { volume: "uploads", state: "failed", outcome },
      { volume: "db.0.data", state: "failed", outcome: { fault: "a disk is full" } },
    ];
    expect(findCause(jobs as unknown as JobShown[])).toBe("db.0.data has failed: a disk is full");
  },
);

it("a list warns of the repositories that the cluster's password does not open", async () => {
  const outcome = { backups: [], unreadableRepositories: ["app.shop.3"] };
  // One answer serves for the request, the volume's name and the job.
  const answer = { answer: { job: "db.0.data.1" }, names: [], state: "succeeded", endedAt: 1, outcome };
  const printed: string[] = [];
  const shell = { err: (text: string) => printed.push(text) };
  const session = { api: { call: async () => answer }, call: { duration: () => undefined }, shell };
  await listBackups(session as unknown as Session, "db.0.data", "db.0.data");
  expect(printed.join("")).toContain("warning: the cluster's password does not open app.shop.3");
});
