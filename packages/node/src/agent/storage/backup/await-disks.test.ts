import { expect, it } from "vitest";
import { awaitDisks } from "./await-disks.ts";
import type { Job } from "./job.ts";

const disk = "the cloud disk disk-0001";

function jobOf(kind: string, signal = new AbortController().signal) {
  const steps: string[] = [];
  const reportProgress: Job["reportProgress"] = ({ step }) => void steps.push(step);
  return { job: { order: { task: { kind } }, signal, reportProgress } as Job, steps };
}

it("a restore says which disk it waits for, and goes on when that is mounted", async () => {
  const { job, steps } = jobOf("restore");
  await awaitDisks(job, () => (steps.length === 0 ? disk : undefined));
  expect(steps).toEqual([`waiting for ${disk}`]);
});

it("a cancelled job stops waiting", async () => {
  const { job } = jobOf("backup", AbortSignal.abort(new Error("it was cancelled")));
  await expect(awaitDisks(job, () => disk)).rejects.toThrow("it was cancelled");
});

it("a list of backups needs no disk", async () => {
  const { job, steps } = jobOf("list");
  await awaitDisks(job, () => disk);
  expect(steps).toEqual([]);
});
