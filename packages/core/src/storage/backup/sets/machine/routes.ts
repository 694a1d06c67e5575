import * as Schema from "effect/Schema";
import { consistency, named, writtenWith } from "../../../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../../../kernel/route.ts";
import { noWorkload, visibleWorkload } from "../../../../workloads/tenant/tenant-visibility.ts";
import { JobShown } from "../../shapes.ts";
import { showCatalog, showLastDrill } from "../../show.ts";
import { catalogOf } from "../../state.ts";
import { hasData, listMachineDisks } from "./disks.ts";
import { Backup } from "../../../job/shapes.ts";
import * as commands from "./commands.ts";
import { noMachine } from "./request.ts";
import { backupPolicyOf } from "../../../../workloads/spec/default-backup.ts";

const Text = Schema.String;
/** The command checks it. */
const Stored = Schema.Any.annotate({
  description: "As in the backup's machine.json: a workload's `spec`, or its `template`.",
});

export const VmBackupsShown = named(
  "VmBackups",
  Schema.Struct({
    instance: Text,
    repository: Schema.NullOr(Text),
    disks: Schema.Array(Schema.Struct({ name: Text, volume: Text })),
    /** Those that the cluster knows, oldest first. */
    backups: Schema.Array(Backup),
    nextBackupAt: Schema.NullOr(Schema.Number),
    /** The newest drill that has passed or failed. */
    lastDrill: Schema.NullOr(JobShown),
    nextDrillAt: Schema.NullOr(Schema.Number),
    /** As in a volume's catalog. */
    problems: Schema.Array(Text),
  }),
);
export type VmBackupsShown = typeof VmBackupsShown.Type;

const write = {
  method: "POST",
  roles: ["operator"],
  tenants: "own",
  description: "`answer.job` is the job on the machine's volumes that does the work.",
  success: writtenWith({ job: Text }),
} as const;

export const vmBackupRoutes = routeGroup("vmBackups", "Backups and restores of whole virtual machines.", {
  get: route({
    method: "GET",
    path: "/v1/vm-backups/{instance}",
    roles: readers,
    tenants: "own",
    summary: "The backups of a machine, such as pc.0",
    description: "A job of the kind `list` from `INSTANCE.all-disks` reads the repository itself.",
    params: { instance: Text },
    query: consistency,
    success: VmBackupsShown,
    read(world, { params: { instance }, caller }) {
      const [name = "", slot = "0"] = instance.split(".");
      const spec = visibleWorkload(world, caller, name)?.row.spec;
      if (spec === undefined) return noWorkload(name);
      if (spec.template.kind !== "vm") return noMachine(name);
      const disks = listMachineDisks(name, slot, spec);
      const catalogs = disks.filter((disk) => hasData(world, disk)).map(({ volume }) => showCatalog(world, volume));
      const all = catalogs.flatMap(({ backups }) => backups).filter(({ machine }) => machine === `${name}.${slot}`);
      return {
        instance: `${name}.${slot}`,
        repository: backupPolicyOf(world, spec)?.repository?.location ?? null,
        disks,
        backups: mergeDiskBackups(all),
        nextBackupAt: catalogs.flatMap(({ nextBackupAt }) => nextBackupAt ?? [])[0] ?? null,
        lastDrill: showLastDrill(world, disks),
        nextDrillAt: disks.flatMap(({ volume }) => catalogOf(world, volume).next.drill?.at ?? [])[0] ?? null,
        problems: [...new Set(catalogs.flatMap(({ problems }) => problems))],
      };
    },
  }),
  create: route({
    ...write,
    path: "/v1/vm-backups/{instance}",
    summary: "Back up all disks of a machine at one moment",
    params: { instance: Text },
    command: (_world, { params }) => commands.BackUpVm.unparsed(params.instance, {}),
  }),
  drill: route({
    ...write,
    path: "/v1/vm-backups/{instance}/drill",
    summary: "Boot a copy of a backup, without a network",
    params: { instance: Text },
    payload: Schema.Struct(commands.drillFields),
    command: (_world, { params, payload }) => commands.DrillVm.unparsed(params.instance, payload),
  }),
  restore: route({
    ...write,
    path: "/v1/vm-backups/{instance}/restore",
    summary: "Replace a machine's disks with those of a backup",
    params: { instance: Text },
    payload: Schema.Struct({ ...commands.restoreFields, template: Schema.optionalKey(Stored) }),
    command: (_world, { params, payload }) => commands.RestoreVm.unparsed(params.instance, payload),
  }),
  restoreAs: route({
    ...write,
    method: "PUT",
    path: "/v1/restored-vms/{name}",
    summary: "Make a new workload from a machine's backup",
    params: { name: Text },
    payload: Schema.Struct({ ...commands.restoreAsFields, definition: Stored }),
    command: (_world, { params, payload }) => commands.RestoreVmAs.unparsed(params.name, payload),
  }),
  openRepository: route({
    method: "PUT",
    path: "/v1/vm-repositories/{name}",
    roles: ["operator"],
    summary: "Declare a stopped workload, to read a repository that no workload names",
    description: "Request jobs of the kinds `list` and `read` on `answer.volume`, and purge the workload afterwards.",
    params: { name: Text },
    payload: Schema.Struct(commands.openFields),
    success: writtenWith({ volume: Text }),
    command: (_world, { params, payload }) => commands.OpenVmRepository.unparsed(params.name, payload),
  }),
});

/** Each disk lists the machine's backups. If a restore has left one behind on only some disks, none is the machine's newest. */
function mergeDiskBackups(ofDisks: readonly Backup[]): readonly Backup[] {
  const merged = new Map(ofDisks.map((backup) => [backup.id, backup]));
  const isDivided = ofDisks.some(({ id, isLeftBehind }) => merged.get(id)?.isLeftBehind !== isLeftBehind);
  const backups = [...merged.values()].toSorted((a, b) => a.at - b.at);
  return isDivided ? backups.map((backup) => ({ ...backup, isLeftBehind: true })) : backups;
}
