/** A drill runs on the operator's computer, which may lack what the service needs. That says nothing about the backup, and so fails nothing. */
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { faultCharsMax } from "@aether/core/internal/storage/job/limits";
import type { Execution } from "../../workloads/runtime/runtime.ts";
import type { Job } from "../backup/job.ts";
import type { Stage } from "./engine.ts";
import { engineOf } from "./engines.ts";
import { awaitEnd } from "./await-end.ts";
import { withStage, type OpenStage, type StageRequest } from "./stage.ts";

/** Prepares the data and checks it. Once the programs are known to run here, each fault is the backup's. */
export async function drillStage(job: Job, request: StageRequest, prepare: (stage: OpenStage) => Promise<void>): Promise<void> {
  let canRun = false;
  try {
    await withStage(job.openBeside, request, async (stage) => {
      const { drill } = engineOf(stage.database);
      if (drill === undefined || !(await endsWell(stage, await drill.startProbe(stage))))
        throw new Error(`this computer lacks the programs of ${stage.database.engine} ${stage.database.version}`);
      // Without root, podman shows the files of this user as root's.
      if (!(await endsWell(stage, await stage.exec(["sh", "-c", 'test -O "$1"', "sh", stage.folder.inside]))))
        throw new Error("its programs do not own the data here; run the drill as root");
      canRun = true;
      await prepare(stage);
      stage.reportStep("reading all tables of the database");
      await drill.check(stage);
    });
    job.outcome.databaseCheck = {};
  } catch (error) {
    if (canRun || job.signal.aborted) throw error;
    job.outcome.databaseCheck = { whyNot: errorText(error).slice(0, faultCharsMax).toWellFormed() };
  }
}

async function endsWell({ signal }: Stage, execution: Execution): Promise<boolean> {
  execution.stdin.end();
  execution.stdout.resume();
  return (await awaitEnd(execution, signal)).code === 0;
}
