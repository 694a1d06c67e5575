/** What behaves differently after an upgrade to feature level 9, although no file has changed. The plan of the upgrade lists it. */
import { levelSupports } from "@aether/core/internal/kernel/features";
import { impliesKeepAll } from "@aether/core/internal/old-data/backup-retention";
import { hasScratchRoot } from "@aether/core/internal/workloads/spec/scratch-root";
import type { WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";
import type { Api } from "../../base/context/api.ts";
import { allItems } from "../../base/context/list-items.ts";
import { nullIfNotFound, readWorkload, workloadsRoute } from "../../base/placement/read.ts";
import { volumesRoute } from "../../base/placement/volumes.ts";

export interface ChangedDefault {
  readonly change: string;
  /** Empty if it holds for the whole cluster. */
  readonly workloads: readonly string[];
}

interface Workload {
  readonly name: string;
  readonly spec: WorkloadSpec;
}

const ofCluster = [
  "a script gets exit code 4 wherever a terminal is asked, and the name of the flag that agrees",
  "a restore ends with a backup, and takes back the passwords that the restored data holds",
  "a container keeps its own files over a restart",
];

const hasRepository = ({ backup }: WorkloadSpec): boolean => backup?.repository !== undefined;

const ofWorkloads: readonly { readonly change: string; readonly appliesTo: (spec: WorkloadSpec) => boolean }[] = [
  {
    change: 'backups run nightly, or on the schedule of [volume_backup]; to back up only by hand, write schedule = "none"',
    appliesTo: (spec) => hasRepository(spec) && spec.backup?.schedule === undefined,
  },
  {
    change: 'backups freeze the instance to copy one moment; to read the live files, write method = "live"',
    appliesTo: (spec) => hasRepository(spec) && spec.backup?.method === undefined && spec.template.kind !== "vm",
  },
  {
    change:
      "all backups are kept, and the next deployment asks before it applies the default retention; or write keep_all = true",
    appliesTo: ({ backup }) => backup !== undefined && impliesKeepAll(backup),
  },
  {
    change: "the keep_… rules that the file leaves out apply too, so more backups are kept; 0 turns a rule off",
    appliesTo: ({ backup }) => backup !== undefined && !impliesKeepAll(backup) && Object.keys(backup.keep).length > 0,
  },
  {
    change: "a command that fails inside a pipe of the hook `before` fails the backup",
    appliesTo: ({ backup }) => backup?.before?.some((word) => word.includes("|")) === true,
  },
  {
    change: 'the root disk is kept, and the machine stays on its node; to discard the disk, write root_disk = "temporary"',
    appliesTo: ({ type, template }) => type !== "job" && hasScratchRoot(template),
  },
];

/** So many names of workloads are printed for each change. JSON has all. */
const namesShownMax = 8;

export async function readChangedDefaults(api: Api, fromLevel: number, toLevel: number): Promise<readonly ChangedDefault[]> {
  if (levelSupports(fromLevel, "oneBackupPolicy") || !levelSupports(toLevel, "oneBackupPolicy")) return [];
  return listChangedDefaults(levelSupports(fromLevel, "workloads") ? await readWorkloadsWithData(api) : []);
}

export function listChangedDefaults(workloads: readonly Workload[]): readonly ChangedDefault[] {
  const changes = ofWorkloads.map(({ change, appliesTo }) => ({
    change,
    workloads: workloads.filter(({ spec }) => appliesTo(spec)).map(({ name }) => name),
  }));
  return [...changes.filter((each) => each.workloads.length > 0), ...ofCluster.map((change) => ({ change, workloads: [] }))];
}

/** Each spec costs a request, so only those of machines and of workloads with volumes are read. */
async function readWorkloadsWithData(api: Api): Promise<readonly Workload[]> {
  const [summaries, volumes] = await Promise.all([allItems(api, workloadsRoute), allItems(api, volumesRoute)]);
  const withVolumes = new Set(volumes.items.map(({ id, workload }) => workload ?? id.split(".")[0]));
  const workloads: Workload[] = [];
  for (const { name, fullName = name, kind } of summaries.items) {
    if (kind !== "vm" && !withVolumes.has(name)) continue;
    const shown = await readWorkload(api, name).catch(nullIfNotFound);
    if (shown !== null) workloads.push({ name: fullName, spec: shown.spec });
  }
  return workloads;
}

export function renderChangedDefaults(changes: readonly ChangedDefault[]): string {
  if (changes.length === 0) return "";
  const lines = changes.map(({ change, workloads }) => `  ${formatNames(workloads)}${change}\n`);
  return `This will behave differently. The upgrade deletes no backup and discards no disk.\n${lines.join("")}`;
}

function formatNames(names: readonly string[]): string {
  if (names.length === 0) return "";
  const more = names.length > namesShownMax ? ` and ${names.length - namesShownMax} more` : "";
  return `${names.slice(0, namesShownMax).join(", ")}${more}: `;
}
