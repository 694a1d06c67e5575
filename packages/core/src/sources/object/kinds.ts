/** Every kind of object, in the order in which a plan declares them: each may refer to those above it. */
import * as Schema from "effect/Schema";
import { keyOf } from "../../cluster/fence-levels/effective-levels.ts";
import { CloseEntrance, OpenEntrance } from "../../delivery/ingress/commands.ts";
import { defaultLimits } from "../../delivery/ingress/limits.ts";
import { EntranceSettings } from "../../delivery/ingress/settings.ts";
import { entrances } from "../../delivery/ingress/state.ts";
import { SetFenceLevels } from "../../fencing/levels/commands.ts";
import { FenceLevels } from "../../fencing/levels/events.ts";
import type { FenceLevel } from "../../cluster/fence-levels/levels.ts";
import { fencings } from "../../fencing/levels/state.ts";
import type { Identity } from "../../kernel/event.ts";
import { sees } from "../../kernel/tenancy.ts";
import type { Table, World } from "../../kernel/world.ts";
import { ApplyFleet } from "../../metal/fleet-file/commands.ts";
import { allKinds, buildFleetSpec, kinds, specOfRow, specsIn, type FleetSpec, type Kind } from "../../metal/fleet-file/kinds.ts";
import { RemoveAlertRule, SetAlertRule } from "../../monitoring/alert-rule/commands.ts";
import { RuleSettings } from "../../monitoring/alert-rule/events.ts";
import { alertRuleTable } from "../../monitoring/alert-rule/rules.ts";
import { RemoveReceiver, SetReceiver } from "../../monitoring/receiver/commands.ts";
import { receivers } from "../../monitoring/receiver/state.ts";
import { ReceiverSpec } from "../../monitoring/receiver/target.ts";
import { specAsWritten } from "../../workloads/names/bind.ts";
import { WorkloadSpec } from "../../workloads/spec/spec.ts";
import { SetTenant } from "../../workloads/tenant/commands.ts";
import { Tenant } from "../../workloads/tenant/events.ts";
import { defaultPolicy } from "../../workloads/tenant/policy.ts";
import { tenants } from "../../workloads/tenant/state.ts";
import { DeclareWorkload, RemoveWorkload } from "../../workloads/workload/commands.ts";
import { keepsStoredSpec } from "../../workloads/workload/declare.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { isRemoved } from "../../workloads/workload/transitions.ts";
import { applicationKind } from "./application.ts";
import type { ObjectKind } from "./kind.ts";
import type { DeclaredObject, Named } from "./object.ts";

/** For a kind whose objects are the rows of one table, under that noun's name. */
const rowsOf = <R, S>(table: Table<R>, specOf: (row: R, world: World, name: string) => S | undefined) => ({
  kind: table.name,
  tables: [table as Table<never>],
  names: (world: World) => Array.from(world.all(table), ({ id }) => id),
  read: (world: World, name: string): S | undefined => {
    const stored = world.get(table, name);
    return stored && specOf(stored.row, world, name);
  },
});

/** Removing a tenant revokes its people and deletes its secrets, so no file does that. */
const tenant: ObjectKind<Tenant> = {
  ...rowsOf(tenants, (row) => ({ policy: defaultPolicy, ...row })),
  command: SetTenant.type,
  spec: Tenant,
  declare: (name, spec) => [SetTenant.unparsed(name, { tenant: spec as Tenant })],
};

const entrance: ObjectKind<EntranceSettings> = {
  ...rowsOf(entrances, ({ closing, settings }) => (closing ? undefined : withOwnLimits(settings))),
  command: OpenEntrance.type,
  spec: EntranceSettings,
  declare: (name, spec) => [OpenEntrance.unparsed(name, { settings: spec as EntranceSettings })],
  remove: (_world, name) => [CloseEntrance.of(name, {})],
};

/** Without the limits that have their default. */
export function withOwnLimits({ limits = {}, ...settings }: EntranceSettings): EntranceSettings {
  const own = Object.entries(limits).filter(([key, value]) => value !== defaultLimits[key as keyof typeof limits]);
  return own.length === 0 ? settings : { ...settings, limits: Object.fromEntries(own) };
}

export interface FencingSpec {
  readonly levels: readonly FenceLevel[];
}

/** Levels that were declared for an earlier host of this name are not in force, and so are no object. */
const fencing: ObjectKind<FencingSpec> = {
  ...rowsOf(fencings, ({ levels, key }, world, name) => (levels === null || key !== keyOf(world, name) ? undefined : { levels })),
  command: SetFenceLevels.type,
  spec: Schema.Struct({ levels: FenceLevels }),
  declare: (name, spec) => [SetFenceLevels.unparsed(name, { levels: (spec as FencingSpec | null)?.levels as never })],
  remove: (_world, name) => [SetFenceLevels.of(name, { levels: null })],
};

/** Removing one keeps its volumes, and it can be recovered. */
const workload: ObjectKind<WorkloadSpec> = {
  ...rowsOf(workloads, ({ spec, wanted }) =>
    isRemoved(wanted) || (spec.service ?? spec.application) !== undefined ? undefined : specAsWritten(spec),
  ),
  command: DeclareWorkload.type,
  spec: WorkloadSpec,
  namesIn: (world, name) => world.by(workloads, "tenant", name).map(({ id }) => id),
  tenantOf: (spec) => spec.tenant,
  declare: (name, spec) => [DeclareWorkload.unparsed(name, { spec: spec as WorkloadSpec })],
  staysAsRead: keepsStoredSpec,
  remove: (_world, name) => [RemoveWorkload.of(name, {})],
};

const alertRule: ObjectKind<RuleSettings> = {
  ...rowsOf(alertRuleTable, (row) => row),
  command: SetAlertRule.type,
  spec: RuleSettings,
  declare: (name, spec) => [SetAlertRule.unparsed(name, { settings: spec as RuleSettings })],
  remove: (_world, name) => [RemoveAlertRule.of(name, {})],
};

const receiver: ObjectKind<ReceiverSpec> = {
  ...rowsOf(receivers, ({ spec }) => spec),
  command: SetReceiver.type,
  spec: ReceiverSpec,
  declare: (name, spec) => [SetReceiver.unparsed(name, { spec: spec as ReceiverSpec })],
  remove: (_world, name) => [RemoveReceiver.of(name, {})],
};

export const objectKinds: readonly ObjectKind[] = [
  ...allKinds.map((kind) => ({
    ...rowsOf(kinds[kind].table, specOfRow),
    command: ApplyFleet.type,
    spec: kinds[kind].value.schema,
  })),
  tenant,
  entrance,
  fencing,
  workload,
  applicationKind,
  alertRule,
  receiver,
];

export const ObjectSpec = Schema.Union(objectKinds.map(({ spec }) => spec));

export const kindNamed = (name: string): ObjectKind | undefined => objectKinds.find(({ kind }) => kind === name);

/** The object's spec. To a tenant's people, what is not their tenant's does not exist. */
export function readVisible(world: World, caller: Pick<Identity, "name">, { kind, name }: Named): unknown {
  if (world.confinement !== undefined && kind !== applicationKind.kind) return undefined;
  const found = kindNamed(kind);
  const spec = found?.read(world, name);
  return spec !== undefined && sees(caller, found?.tenantOf?.(spec)) ? spec : undefined;
}

/** By kind as in the table, then by name. */
export const inPlanOrder = (a: Named, b: Named): number =>
  objectKinds.findIndex(({ kind }) => kind === a.kind) - objectKinds.findIndex(({ kind }) => kind === b.kind) ||
  Number(a.name > b.name) - Number(a.name < b.name);

/** What fleet files call this kind, if it is one of theirs. */
export const fleetKindOf = (kind: string): Kind | undefined => allKinds.find((each) => kinds[each].noun === kind);

export const toFleetSpec = (objects: readonly DeclaredObject[]): FleetSpec =>
  buildFleetSpec((kind) =>
    objects.flatMap((each) =>
      each.kind === kinds[kind].noun && each.spec !== undefined ? [[each.name, each.spec as object] as const] : [],
    ),
  );

export const fromFleetSpec = (fleet: FleetSpec): readonly Required<DeclaredObject>[] =>
  allKinds.flatMap((kind) => specsIn(fleet, kind).map(([name, spec]) => ({ kind: kinds[kind].noun, name, spec })));
