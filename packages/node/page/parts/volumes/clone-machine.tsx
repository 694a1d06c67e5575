/** Clones a machine as it is now, by a snapshot that lasts as long as the copying, as `aether workload clone` does. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { JobShown } from "@aether/core/internal/storage/backup/shapes";
import { call, failure, request } from "../../data/api.ts";
import { aether } from "../../text/command.ts";
import { activityText, timeName } from "../../text/volumes.ts";
import { Action, type Running } from "../action.tsx";
import { Field, Select, type Answers } from "../form.tsx";
import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { instanceName } from "@aether/core/internal/workloads/names/words";

const pollMs = 500;

export function CloneMachine({
  workload,
  instances,
}: {
  readonly workload: WorkloadShown;
  readonly instances: readonly string[];
}) {
  const { name } = workload;
  const instanceOf = (answers: Answers): string => answers["instance"] ?? instances[0] ?? name;
  return (
    <Action
      label="Clone now"
      question={`Make a new machine from ${name} as it is now?`}
      command={(answers) =>
        aether`workload clone ${instanceName(workload, instanceOf(answers))} ${answers["clone"] || "NAME"} --now`
      }
      path={apiPaths.vmSnapshots.clone(`${name}.0.new`)}
      run={(answers, running) => cloneNow(instanceOf(answers), answers["clone"] ?? "", running)}
      done={({ clone }) => `${clone} is a clone of ${name}.`}
    >
      {instances.length > 1 && <Select label="Instance" name="instance" options={instances} />}
      <Field label="Name of the new workload" name="clone" required hint="It gets its own disks, addresses and identity." />
      <p>It is made from a snapshot named clone-TIME. Keep this page open until it is done, or that snapshot stays.</p>
    </Action>
  );
}

async function cloneNow(instance: string, workload: string, { report }: Running): Promise<void> {
  const snapshot = `${instance}.clone-${timeName(Date.now())}`;
  async function runJob(path: string, method: string, body: object, text: string): Promise<void> {
    report({ text });
    const { answer } = await call<{ readonly answer: { readonly job: string } }>(path, { method, body });
    for (; ; await new Promise((resolve) => setTimeout(resolve, pollMs))) {
      const job = await call<JobShown>(apiPaths.volumeBackups.job(answer.job));
      if (job.state === "succeeded") return;
      if (job.endedAt !== null)
        throw failure(
          job.outcome.fault ?? "the job was cancelled",
          `see: aether volume job list ${job.volumeName ?? job.volume}`,
        );
      report({ text: `${text} ${activityText(job)}` });
    }
  }
  await runJob(apiPaths.vmSnapshots.take(snapshot), "PUT", {}, "Taking a snapshot…");
  try {
    await runJob(apiPaths.vmSnapshots.clone(snapshot), "POST", { workload }, "Copying the disks…");
  } finally {
    // A snapshot that stays is listed beside this button.
    await request(apiPaths.vmSnapshots.remove(snapshot), { method: "DELETE", body: {} }).catch(() => undefined);
  }
}
