/** The restores of a machine in its place: from a backup, to a snapshot, and back to what the last one has replaced. */
import { splitEnding } from "@aether/core/internal/workloads/names/words";
import { isSameJson } from "@aether/core/internal/kernel/canonical-json";
import { withoutFirstImages } from "@aether/core/internal/storage/job/machine-files";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import { clientOf, once, type Written } from "../../../base/context/api.ts";
import { readWorkload } from "../../../base/placement/read.ts";
import { exit, Failure, usage } from "../../../base/terminal/failure.ts";
import { momentText } from "../../../base/terminal/moment.ts";
import { printResult } from "../../../base/terminal/result.ts";
import { followStart } from "../../../workloads/workload/follow.ts";
import { requestJobs } from "../api.ts";
import { awaitBackupAfterRestore } from "../await-users.ts";
import { readPlan, requireUndo } from "../plan.ts";
import type { Restore, RestoreWork } from "../subject.ts";
import { manyJobs } from "../work.ts";
import { readContents, uploadBootFiles } from "./contents.ts";
import { formatAttachedVolumes, requireOneInstance, type Machine } from "./machine.ts";
import { findSnapshot } from "./snapshots.ts";
import { chooseBackup, withSource } from "./source.ts";

export async function planRestore(machine: Machine): Promise<Restore> {
  const { api, call, name, workload } = machine;
  if (call.switched("stopped"))
    throw usage("--stopped is for a new workload", "a machine that you have stopped stays so: aether workload stop NAME");
  const choice = await withSource(machine, (source) => chooseBackup(machine, source));
  const { definition, names } = await readContents(machine, choice);
  const present = (await readWorkload(api, workload)).spec.template;
  const changes = call.switched("keep-definition") ? [] : listChanges(present, definition.template);
  const { disks } = await clientOf(api).vmBackups.get(name);
  const volumes = disks.filter((disk) => names.includes(disk.name)).map(({ volume }) => volume);
  const others = disks.filter(({ volume }) => !volumes.includes(volume));
  const lacking = others.map((disk) => `note: the backup does not have the disk ${disk.name}, which keeps its present data\n`);
  const node = call.text("node");
  const { fates, secrets, consent } = await readPlan(machine, volumes, { node });

  const request = async (): Promise<RestoreWork> => {
    if (changes.length > 0) await uploadBootFiles(machine, choice, definition.template);
    const body = {
      backup: choice.backup,
      names,
      ...(node !== undefined && { node }),
      ...(changes.length > 0 && { template: definition.template }),
      ...consent,
    };
    return bootAfter(machine, await clientOf(api).vmBackups.restore(name, once({ body })), choice.what);
  };
  return {
    volumes,
    undoNeeds: disks.map(({ volume }) => volume),
    plan: [...lacking, fates, secrets, await formatAttached(machine)].join(""),
    question: formatQuestion(machine, choice.what, changes),
    request,
  };
}

/** The fields of the template that a restore changes. The volumes stay, and their first images no longer matter. */
function listChanges(present: Template, stored: Template): readonly string[] {
  const now = withoutFirstImages(present);
  const former = withoutFirstImages({ ...stored, volumes: present.volumes });
  const fields = Object.keys({ ...now, ...former }) as (keyof Template)[];
  return fields.filter((field) => !isSameJson(now[field], former[field])).toSorted();
}

export async function planRevert(machine: Machine, snapshot: string): Promise<Restore> {
  const { api, call, name } = machine;
  const { at, disks: volumes, changes, unusable } = await findSnapshot(machine, snapshot);
  const keepDefinition = call.switched("keep-definition");
  const what = `snapshot ${snapshot} of ${momentText(at)}`;
  // A disk of an unusable snapshot may be gone. The cluster refuses that revert, and says why.
  const { fates, secrets } = await readPlan(machine, unusable === null ? volumes : [], { dataAt: at });
  const revert = () => clientOf(api).vmSnapshots.revert(`${name}.${snapshot}`, once({ body: { keepDefinition } }));
  return {
    volumes,
    undoNeeds: keepDefinition ? await listDisks(machine) : volumes,
    plan: fates + secrets + (await formatAttached(machine)),
    question: formatQuestion(machine, what, keepDefinition ? [] : changes),
    request: async () => bootAfter(machine, await revert(), what),
  };
}

/** Each disk goes back by a job of its own. */
export async function planUndo(machine: Machine): Promise<Restore> {
  const { api, workload } = machine;
  const instance = await requireOneInstance(machine);
  const volumes = await listDisks(machine);
  const undos = await Promise.all(volumes.map(async (volume) => ({ volume, ...(await requireUndo(machine, volume)) })));
  const [first] = undos;
  if (first === undefined)
    throw new Failure(exit.rejected, `${workload} has no volumes`, `see: aether workload show ${machine.fullName}`);
  // Only the data that one restore has replaced is of one moment.
  const other = undos.find(({ id }) => id !== first.id);
  if (other !== undefined)
    throw new Failure(
      exit.rejected,
      `${first.volume} and ${other.volume} were not last restored together`,
      "for one disk: aether volume restore VOLUME --undo",
    );
  // If one job fails, the machine must not boot from disks of two moments.
  const { state, stoppedInstances = [] } = await readWorkload(api, workload);
  if (volumes.length > 1 && state !== "stopped" && !stoppedInstances.includes(instance))
    throw new Failure(
      exit.rejected,
      `the disks of ${instance} go back one by one, so it must be stopped`,
      `first: aether workload stop ${machine.fullName}${splitEnding(instance).ending}`,
    );

  const what = `what they held until ${momentText(Math.max(...undos.map(({ at }) => at)))}`;
  const request = async () =>
    manyJobs(await requestJobs(api, undos), { instance }, `the disks of ${instance} are back at ${what}`);
  const { fates, secrets } = await readPlan(machine, volumes, { dataAt: Math.min(...undos.map(({ at }) => at)) });
  return {
    volumes,
    plan: fates + secrets,
    question: `${formatQuestion(machine, what, [])}, and keeps its present definition`,
    request,
  };
}

async function listDisks({ api, name }: Machine): Promise<readonly string[]> {
  return (await clientOf(api).vmBackups.get(name)).disks.map(({ volume }) => volume);
}

const formatAttached = (machine: Machine): Promise<string> =>
  formatAttachedVolumes(machine, "is not restored, and keeps its present data");

function formatQuestion({ name }: Machine, what: string, changes: readonly string[]): string {
  const former = changes.length === 0 ? "" : `, and brings back its former ${changes.join(", ")}`;
  return `this stops ${name}, replaces its disks with ${what}${former}`;
}

/** The result of a machine's restore is the workload, once that has started. */
export function bootAfter(machine: Machine, written: Written & { readonly answer: { readonly job: string } }, what: string) {
  const { api, call, shell, connection, workload } = machine;
  const follow: RestoreWork["followStart"] = async (jobs) => {
    const now = await readWorkload(api, workload);
    const words = `${workload} on ${jobs[0]?.node} is restored from ${what}`;
    if (now.spec.type === "job" || now.state === "stopped" || now.state === "removed") {
      printResult(call, shell, now, words);
    } else {
      shell.err(`${words}\n`);
      await followStart(connection, workload, written, call, shell);
    }
    await awaitBackupAfterRestore(
      machine,
      jobs.map(({ volume }) => volume),
    );
  };
  return { jobs: [written.answer.job], followStart: follow };
}
