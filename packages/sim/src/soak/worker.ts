/** Runs the seeds it is sent, one after the other, and sends back what came of each. */
import { parentPort } from "node:worker_threads";
import { simulate } from "../simulation.ts";
import type { RunOptions } from "../plan/plan.ts";

parentPort?.on("message", (options: RunOptions) => {
  simulate(options).then(
    (report) => parentPort?.postMessage({ ...report, timeline: [] }, []),
    (error: unknown) => {
      throw error;
    },
  );
});
