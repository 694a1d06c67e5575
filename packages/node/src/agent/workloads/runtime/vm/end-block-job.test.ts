/** The refusal is QEMU's, as in the test of a backup beside a replica's copies. */
import { expect, it } from "vitest";
import { endBlockJob } from "./disk-copy.ts";
import type { Monitor } from "./monitor.ts";

const id = "aether-copy";

/** A QEMU in which the target is open. `startsJob` says whether the copy's owner starts the job just before a deletion. */
function qemuWith(startsJob: () => boolean) {
  const state = { hasJob: false, hasTarget: true };
  const commands: Readonly<Record<string, () => unknown>> = {
    "query-jobs": () => (state.hasJob ? [{ id, status: "running" }] : []),
    "query-named-block-nodes": () => (state.hasTarget ? [{ "node-name": id }] : []),
    "job-cancel": () => (state.hasJob = false),
    "blockdev-del": () => {
      state.hasJob = startsJob();
      if (state.hasJob) throw new Error(`Node '${id}' is busy`);
      state.hasTarget = false;
    },
  };
  const ask = (command: string) => Promise.resolve().then(commands[command]);
  return { state, monitor: { ask } as Monitor };
}

it("a job that starts while its target is being closed is ended too", async () => {
  let deletions = 0;
  const { state, monitor } = qemuWith(() => ++deletions === 1);
  await endBlockJob("/unused", id, monitor);
  expect(state).toEqual({ hasJob: false, hasTarget: false });
});

it("a target that stays busy is reported", async () => {
  const { monitor } = qemuWith(() => true);
  await expect(endBlockJob("/unused", id, monitor)).rejects.toThrow("is busy");
});
