/**
 * The values of a project's `.env` are secrets, and change as carefully as a setting in a spec does
 * (docs/internals/workloads.md). A changed value gives its services a release and is staged for that, and a
 * rollback stages the value that the earlier release had.
 */
import { supports } from "../../cluster/cluster/state.ts";
import type { Rejection } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { refuseFeature } from "../../kernel/features.ts";
import type { Stored, World } from "../../kernel/world.ts";
import { decideSetSecret } from "../../workloads/secret/decide.ts";
import {
  earlierValuesMax,
  SecretAdopted,
  SecretOffered,
  SecretSet,
  SecretStaged,
  SecretValueKept,
  type Sealed,
} from "../../workloads/secret/events.ts";
import { otherVariablesName, projectFolder } from "../../workloads/secret/names.ts";
import { findValueBefore, fingerprintOf, secrets } from "../../workloads/secret/state.ts";
import { inTenant, secretPathsOf } from "../../workloads/spec/secrets.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";
import { workloads, type WorkloadRow } from "../../workloads/workload/state.ts";
import { isRemoved } from "../../workloads/workload/transitions.ts";
import { deploymentsOf } from "../deployment/state.ts";
import type { Content, ServiceRelease } from "../release/release.ts";
import type { BoundBlueprint } from "./bind-blueprint.ts";
import { keepFollowingOffers, stageSecret } from "./staged-secrets.ts";
import type { Service } from "./state.ts";

export interface RevertedValues {
  readonly events: readonly DomainEvent[];
  /** Which values go back, and which stay and why. */
  readonly notes: readonly string[];
}

interface Rollback {
  readonly service: Service;
  readonly together: readonly string[];
  /** When the release that it returns to was requested, and when the one after that was. */
  readonly beganAt: number;
  readonly endedAt: number;
}

const folderOf = ({ id, tenant }: BoundBlueprint): string => inTenant(projectFolder(id), tenant);

/** The names of the changed values that this spec has, without their folder. */
export function listChangedValues(command: BoundBlueprint, { template }: WorkloadSpec): readonly string[] {
  const { changedSecrets = [], tenant } = command;
  const named = changedSecrets.length === 0 ? [] : secretPathsOf(template, tenant);
  const folder = folderOf(command);
  return changedSecrets.flatMap((path) => (path.startsWith(folder) && named.includes(path) ? path.slice(folder.length) : []));
}

/**
 * A release in place replaces an instance only for another template. So the template names the release that brought its values. No
 * comparison with a blueprint sees that.
 */
export function withValuesOf<Kept extends Content>(content: Kept, valuesOfRelease: number | undefined): Kept {
  const { valuesOfRelease: _given, ...template } = content.spec.template;
  return {
    ...content,
    spec: { ...content.spec, template: { ...template, ...(valuesOfRelease !== undefined && { valuesOfRelease }) } },
  };
}

/** `others`: the other events of the deployment. */
export function takeProjectValues(
  world: World,
  command: BoundBlueprint,
  others: readonly DomainEvent[],
): readonly DomainEvent[] | Rejection {
  const { id: application, tenant, projectSecrets = [], changedSecrets = [] } = command;
  if (projectSecrets.length === 0) return [];
  if (!supports(world, "projectValues")) return refuseFeature("projectValues");
  const folder = folderOf(command);
  const specs = [...command.services.map(({ content }) => content.spec), ...(command.jobs ?? []).map(({ spec }) => spec)];
  const named = new Set([folder + otherVariablesName, ...specs.flatMap(({ template }) => secretPathsOf(template, tenant))]);
  const events: DomainEvent[] = [];
  for (const path of new Set(projectSecrets)) {
    const row = world.get(secrets, path)?.row;
    if (row?.sealed == null || !path.startsWith(folder) || !named.has(path)) continue;
    const proposed = changedSecrets.includes(path) ? row.proposed : undefined;
    const staging = proposed === undefined ? [] : stageSecret(world, path, others);
    if (proposed !== undefined) {
      const set = setValue(world, path, proposed);
      if ("rejected" in set) return set;
      events.push(...staging, ...set, SecretOffered.of(path, { fingerprint: fingerprintOf(proposed) }));
    }
    const isSetAtOnce = proposed !== undefined && staging.length === 0;
    if (isSetAtOnce || row.project?.application !== application) events.push(SecretAdopted.of(path, { application }));
  }
  return events;
}

/** The value before stays in the row, for a rollback. */
export const replaceValue = (path: string, sealed: Sealed): readonly DomainEvent[] => [
  SecretValueKept.of(path, {}),
  SecretSet.of(path, { sealed }),
];

function setValue(world: World, path: string, value: Sealed): readonly DomainEvent[] | Rejection {
  const decision = decideSetSecret(world, path, value);
  return "rejected" in decision ? decision : replaceValue(path, value);
}

/** For the entry that takes `service` back to `release`. The services `together` are taken back with it. */
export function revertProjectValues(
  world: World,
  service: Service,
  release: ServiceRelease,
  together: readonly string[],
): RevertedValues {
  const history = deploymentsOf(world, service.id).map(({ row }) => row);
  const beganAt = history.find((each) => each.release.number === release.number)?.requestedAt;
  const endedAt = history.findLast((each) => each.release.number > release.number)?.requestedAt ?? Infinity;
  if (beganAt === undefined) return { events: [], notes: [] };
  const rollback = { service, together, beganAt, endedAt };
  const all = secretPathsOf(release.spec.template, release.spec.tenant).flatMap(
    (path) => revertValue(world, path, rollback) ?? [],
  );
  return { events: all.flatMap(({ events }) => events), notes: all.flatMap(({ notes }) => notes) };
}

/** Undefined if the secret has the release's value. */
function revertValue(world: World, path: string, { service, together, beganAt, endedAt }: Rollback): RevertedValues | undefined {
  const row = world.get(secrets, path)?.row;
  if (row?.sealed == null || row.changes.length === 1 || row.changes[0].at <= beganAt) return undefined;
  const keep = (why: string): RevertedValues => ({
    events: [],
    notes: [`the secret ${path} keeps its present value, because ${why}`],
  });
  // A value that was replaced by hand may have leaked.
  if (row.project?.application !== service.row.application || row.project.since >= endedAt)
    return keep("it was changed apart from a release");
  const value = findValueBefore(row, Math.max(beganAt, row.project.since) + 1);
  if (value?.keyId !== row.sealed.keyId) return keep(`the cluster has only its last ${earlierValuesMax} values`);
  if (fingerprintOf(value) === fingerprintOf(row.sealed)) return undefined;
  const returning = [service.id, ...together];
  const isOutsider = ({ row: { spec, wanted } }: Stored<WorkloadRow>): boolean =>
    !isRemoved(wanted) && spec.application !== service.row.application && !returning.includes(spec.service ?? "");
  if (world.by(workloads, "secret", path).some(isOutsider)) return keep("a service that is not rolled back has it too");
  const set = setValue(world, path, value);
  if ("rejected" in set) return keep(set.message);
  return {
    events: [SecretStaged.of(path, { services: [service.id] }), ...set, ...keepFollowingOffers(path, row, value)],
    notes: [`the secret ${path} gets its earlier value again`],
  };
}
