/** What behaves differently after an upgrade to feature level 9, although no file has changed. The plan of the upgrade lists it. */
import { levelSupports } from "@aether/core/internal/kernel/features";
import { impliesKeepAll } from "@aether/core/internal/old-data/backup-retention";
import { takesOwnUser } from "@aether/core/internal/workloads/placement/process-user";
import { isShared, isReader, mountsApplicationVolume } from "@aether/core/internal/workloads/spec/storage";
import { findDataFolder } from "@aether/core/internal/workloads/spec/node-folders";
import { hasScratchRoot } from "@aether/core/internal/workloads/spec/scratch-root";
import type { WorkloadSpec } from "@aether/core/internal/workloads/spec/spec";
import type { WorkloadSummary } from "@aether/core/internal/workloads/workload/shapes";
import { someOf } from "@aether/core/internal/kernel/text/some-of";
import type { Api } from "../../base/context/api.ts";
import { allItems } from "../../base/context/list-items.ts";
import { nullIfNotFound, readWorkload, workloadsRoute } from "../../base/placement/read.ts";
import { mayHoldClearValues } from "@aether/core/internal/workloads/spec/sealed-values";
import { hasAgentsAndWorkloads } from "../old-data/old-cluster.ts";
import { isExport } from "@aether/core/internal/workloads/spec/drivers";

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
  "an operator can read a secret's value with aether secret get NAME, and the cluster records each reading",
  "a changed password of a Compose project gets a release, and a rollback takes it back",
  "a running database's password changes only by aether database password SERVICE, or by aether secret set NAME - --force",
  "PostgreSQL and MariaDB under a backup policy get their log copied into its repository, and a restore with --at returns to that second; " +
    "to turn that off, write restore_window = false",
  "a Compose project's routes follow its proxy's own settings; its next deployment asks before it closes one, and names each new one",
  "from its next deployment, a route with a certificate redirects plain HTTP; to serve both, write redirect_https = false",
  "a route closes if its passwords have a hash that cannot be checked; the alert hash-as-password names such lines now",
  "access to single applications lets them grow to 8 cores, 16 GiB of memory and 200 GiB of disk",
  "an upgraded agent closes the cloud's metadata service to its workloads. If one uses its machine's role, first run " +
    "aether node label NODE allow-cloud-metadata=yes; after --finalize, give it cloud_metadata = true and remove the label",
  "a container or machine of a tenant with a VLAN no longer starts on a node without AETHER_UPLINK; set it, or remove the VLAN",
  "in an enforcing network, a subnet in allow_from no longer admits the nodes in it; list the address of a node that needs that",
  "viewers and audit sinks get no values of variables, arguments or contents of files; a viewer's diff counts each as a change",
  "access to single applications no longer includes their unused secrets from before the cluster had such access, which may be keys of backups",
  "[volume_backup] gives each application a repository below its address, so each volume's next backup uploads all data",
  "a git source sends no log lines to its forge; to get them back after --finalize, run aether git set NAME --forge-logs on",
  "backups of volumes to S3 use their agent's HTTPS_PROXY; if a node with a proxy reaches the store directly, add the store to NO_PROXY",
  "a restore cancels a backup of its instance that only waits for a slot, a lock or its store, also one that a person has requested",
  "without [backup] remote, the cluster's own backups go into the S3 bucket of [volume_backup] too, encrypted with the cluster secret",
  "an entrance drops the X-Forwarded-For of untrusted clients; behind a proxy, first run aether ingress open NODE --trusted-proxy NETWORK",
  "a short name in DNS never leads to another copy of the same blueprint; if a stage needs production's db, write db.APPLICATION.app.aether",
  "new machines at AWS have encrypted root disks; if the account's default key is your own, let the leader's role use it",
  "aether node label asks before it takes instances off the node; a script needs --yes",
  "a restore fails if its pool has no room for the undo; the next attempt goes on without one",
  "a script gets exit code 4 wherever a terminal is asked, and the name of the flag that agrees",
  "aether node drain moves the node's volumes with their instances; to leave them in place, add --keep-volumes",
  "a restore ends with a backup, and takes back the passwords that the restored data holds",
  "a container keeps its own files over a restart, and its next update is refused if a VOLUME of its image has no mount",
  "the size of a new folder volume is a limit; a volume that exists gets one only when you raise its size. " +
    "Hosts need xfsprogs for that: aether node check --fix",
  "a new volume of a Compose project has no size, and so reserves nothing, unless it is a tenant's",
  "a service's next instance restarts only when the one before has been ready for healthy_for",
  'from its next update or move a process has its own user and /tmp; if it needs the host\'s files of nobody, write user = "nobody"',
];

const hasRepository = ({ backup }: WorkloadSpec): boolean => backup?.repository !== undefined;

const ofWorkloads: readonly { readonly change: string; readonly appliesTo: (spec: WorkloadSpec) => boolean }[] = [
  {
    change: 'backups run nightly, or on the schedule of [volume_backup]; to back up only by hand, write schedule = "none"',
    appliesTo: (spec) => hasRepository(spec) && spec.backup?.schedule === undefined,
  },
  {
    change: 'backups freeze the instance to copy its last changes; to read the live files, write method = "live"',
    appliesTo: (spec) => hasRepository(spec) && spec.backup?.method === undefined && spec.template.kind !== "vm",
  },
  {
    change: "the policy takes the keys that it leaves out from [volume_backup] or the defaults, such as time_zone and max_pause",
    appliesTo: hasRepository,
  },
  {
    change: 'with several writers on shared storage, the next deployment needs method = "live" in [backup]',
    appliesTo: ({ backup, template }) =>
      backup?.method === undefined && template.volumes.some(({ driver }) => isShared(driver) && !isExport(driver)),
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
  {
    change:
      "it keeps the node whose folder it writes to, also in an outage; if all nodes share the folder, write shared_mounts = true",
    appliesTo: (spec) => findDataFolder(spec) !== undefined,
  },
  {
    change: "its variables and commands move into a secret, without a restart; the next deployment makes its literals readable",
    appliesTo: (spec) => (spec.service ?? spec.application) !== undefined && mayHoldClearValues(spec),
  },
  {
    change:
      "in an enforcing network, from its next start the tenant's process has an interface of its own, and no service of its node",
    appliesTo: ({ tenant, template }) => tenant !== undefined && template.kind === "process" && template.user === undefined,
  },
  {
    change: "from its next start the process cannot remove the links to its volumes, and a new volume's path is only its own",
    appliesTo: ({ template }) => template.kind === "process" && template.volumes.length > 0,
  },
  {
    change: "processes that share a volume get their own user only when all of them have been stopped together",
    appliesTo: ({ template }) => takesOwnUser(template) && (mountsApplicationVolume(template) || template.volumes.some(isReader)),
  },
];

/** So many names of workloads are printed for each change. JSON has all. */
const namesShownMax = 8;
const readsAtOnce = 8;

export async function readChangedDefaults(api: Api, fromLevel: number, toLevel: number): Promise<readonly ChangedDefault[]> {
  if (levelSupports(fromLevel, "oneBackupPolicy") || !levelSupports(toLevel, "oneBackupPolicy")) return [];
  return listChangedDefaults(hasAgentsAndWorkloads(fromLevel) ? await readWorkloads(api) : []);
}

export function listChangedDefaults(workloads: readonly Workload[]): readonly ChangedDefault[] {
  const changes = ofWorkloads.map(({ change, appliesTo }) => ({
    change,
    workloads: workloads.filter(({ spec }) => appliesTo(spec)).map(({ name }) => name),
  }));
  return [...changes.filter((each) => each.workloads.length > 0), ...ofCluster.map((change) => ({ change, workloads: [] }))];
}

/** The list has no specs, so each costs a request. */
async function readWorkloads(api: Api): Promise<readonly Workload[]> {
  const { items } = await allItems(api, workloadsRoute);
  const read = async ({ name, fullName = name }: WorkloadSummary): Promise<Workload | null> => {
    const shown = await readWorkload(api, name).catch(nullIfNotFound);
    return shown && { name: fullName, spec: shown.spec };
  };
  const workloads: (Workload | null)[] = [];
  for (let first = 0; first < items.length; first += readsAtOnce)
    workloads.push(...(await Promise.all(items.slice(first, first + readsAtOnce).map(read))));
  return workloads.filter((workload) => workload !== null);
}

export function renderChangedDefaults(changes: readonly ChangedDefault[]): string {
  if (changes.length === 0) return "";
  const lines = changes.map(({ change, workloads }) => `  ${formatNames(workloads)}${change}\n`);
  return `This will behave differently. The upgrade deletes no backup and discards no disk.\n${lines.join("")}`;
}

function formatNames(names: readonly string[]): string {
  if (names.length === 0) return "";
  return `${someOf(names, namesShownMax)}: `;
}
