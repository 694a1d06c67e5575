/** `aether workload restore NAME --as NEW`. With `--repository` it also serves a cluster that does not have the machine. */
import { keysNotCloned } from "@aether/core/internal/storage/backup/sets/machine/clone-spec";
import type { JobShown } from "@aether/core/internal/storage/backup/shapes";
import { defaultBackupPolicy } from "@aether/core/internal/workloads/spec/backup";
import { secretPathsOf } from "@aether/core/internal/workloads/spec/secrets";
import { isReader } from "@aether/core/internal/workloads/spec/storage";
import { clientOf, once } from "../../../base/context/api.ts";
import { orNull } from "../../../base/placement/read.ts";
import { Failure, usage } from "../../../base/terminal/failure.ts";
import { printable } from "../../../base/terminal/printable.ts";
import { followRestore } from "../restore.ts";
import type { RestoreWork } from "../subject.ts";
import { readContents, uploadBootFiles } from "./contents.ts";
import { checkedWorkload, openMachine, type Machine } from "./machine.ts";
import { bootAfter } from "./restore.ts";
import { chooseBackup, withSource, type Source } from "./source.ts";

export async function restoreAsNew(machine: Machine): Promise<void> {
  const { call } = machine;
  const copy = openMachine(machine, checkedWorkload(call.text("as") ?? machine.workload));
  if (call.switched("keep-definition")) throw usage("a new workload has no definition to keep", "leave out --keep-definition");
  const work = await withSource(machine, (source) => request(machine, source, copy));
  await followRestore(copy, { ...work, explain: (jobs, failure) => removeIfEmpty(copy, jobs, failure) }, []);
}

async function request(machine: Machine, source: Source, copy: Machine): Promise<RestoreWork> {
  const { api, call, shell, name: from } = machine;
  const { repository } = source;
  const choice = await chooseBackup(machine, source);
  const { definition: stored, names } = await readContents(machine, choice);
  const { template, tenant } = stored;
  const definition =
    repository === undefined ? stored : { ...stored, backup: { ...defaultBackupPolicy, ...stored.backup, repository } };
  await uploadBootFiles(machine, choice, template);
  const node = call.text("node");
  const body = {
    from,
    backup: choice.backup,
    names,
    definition,
    stopped: call.switched("stopped"),
    ...(node !== undefined && { node }),
  };
  const written = await clientOf(api).vmBackups.restoreAs(copy.workload, once({ body }));

  const notCopied = from === copy.name ? [] : keysNotCloned(template);
  if (notCopied.length > 0) shell.err(`note: under another name it does not get ${notCopied.join(", ")}\n`);
  for (const { name } of template.volumes.filter((entry) => !isReader(entry) && !names.includes(entry.name)))
    shell.err(`warning: the backup does not have the volume ${name}, which starts empty\n`);
  const secrets = repository === undefined ? [] : secretPathsOf(template, tenant);
  if (secrets.length > 0)
    shell.err(`note: this restore sets no secrets, and the machine needs ${printable(secrets.join(", "))}\n`);
  return bootAfter(copy, written, choice.what);
}

/** A new workload whose restore has failed before it got a disk is of no use, and its name is needed for the next try. */
async function removeIfEmpty({ api, workload }: Machine, [job]: readonly JobShown[], failure: Failure): Promise<Failure> {
  if (job?.state !== "failed") return failure;
  // The cluster refuses this purge if the workload has a volume.
  const removed = await orNull(clientOf(api).workloads.remove(workload, once({ body: { purge: true } })));
  return removed === null ? failure : new Failure(failure.code, failure.message, "nothing was changed; try again");
}
