/**
 * What differs between two worlds. Of each noun it compares what a backup would restore, and of some also the state that people ask for
 * in an incident, such as a node's contact. Placements, receipts and other working rows are left out.
 */
import { agents } from "../../cluster/agent/state.ts";
import { theCluster } from "../../cluster/cluster/state.ts";
import { members } from "../../cluster/member/state.ts";
import { services, type ServiceRow } from "../../delivery/application/state.ts";
import { certificates } from "../../delivery/certificate/state.ts";
import { deployments } from "../../delivery/deployment/state.ts";
import { routings } from "../../delivery/routing/state.ts";
import { fences } from "../../fencing/fence/state.ts";
import { operators } from "../../identity/operator/state.ts";
import { hasPrivateEvents, type Noun } from "../../kernel/noun.ts";
import { mayReadValues } from "../../kernel/private-fields.ts";
import { dayText } from "../../kernel/text/day-text.ts";
import type { Stored, Table, World } from "../../kernel/world.ts";
import { operations } from "../../maintenance/operation/state.ts";
import { nodeSystems } from "../../maintenance/rollout/state.ts";
import { changedTableKeys, type ChangedKey } from "../../metal/fleet-file/changed-keys.ts";
import { fullNameOfPart } from "../../workloads/names/resolve.ts";
import { isActive, placements } from "../../workloads/placement/state.ts";
import { secretVersions } from "../../workloads/secret-version/state.ts";
import { secrets } from "../../workloads/secret/state.ts";
import { workloads, type WorkloadRow } from "../../workloads/workload/state.ts";
import { alerts, silences } from "../alert/state.ts";
import {
  changedReleaseKeys,
  changedSpecKeys,
  forReaders,
  withoutValues,
  type Reader,
} from "../../delivery/release/changed-keys.ts";
import type { ChangedThing } from "./shapes.ts";

export type Difference = Omit<ChangedThing, "last">;

/** What is compared of a thing. Undefined: it does not count as there. */
type Summary = (row: never, world: World, id: string) => unknown;

const summaryOf = <R>(table: Table<R>, summary: (row: R, world: World, id: string) => unknown): [string, Summary] => [
  table.name,
  summary,
];

/** The nodes of a workload's or a service's instances. */
function nodesOf(world: World, names: readonly string[]): readonly string[] {
  const active = names.flatMap((name) => world.by(placements, "workload", name).filter(({ row }) => isActive(row)));
  return [...new Set(active.map(({ row }) => row.node))].toSorted();
}

/** These take the place of a noun's backup codec. */
const summaries = new Map<string, Summary>([
  summaryOf(workloads, ({ spec, wanted, stoppedSlots, outcome }, world, id) =>
    spec.service === undefined ? { state: outcome ?? wanted, stopped: stoppedSlots, nodes: nodesOf(world, [id]) } : undefined,
  ),
  summaryOf(services, ({ stable, total, isStopped, stoppedSlots, settings }, world, id) => ({
    release: stable?.number,
    instances: total,
    stopped: isStopped ?? stoppedSlots,
    scaling: settings.scaling,
    min_available: settings.minAvailable ?? undefined,
    nodes: nodesOf(
      world,
      world.by(workloads, "service", id).map((each) => each.id),
    ),
  })),
  summaryOf(secrets, ({ sealed, changes: [{ revision }] }) => (sealed === null ? undefined : { revision })),
  summaryOf(secretVersions, ({ version }) => ({ version })),
  summaryOf(agents, ({ profile, duty, contact, revoked, report, left }) =>
    left ? undefined : { ...profile, duty, contact, revoked, version: report?.state.version },
  ),
  summaryOf(members, ({ duty, contact, address, left }) => (left ? undefined : { duty, contact, address })),
  summaryOf(nodeSystems, ({ report }) => ({ system: report?.running?.label })),
  summaryOf(deployments, ({ state, reason }) => ({ state, reason: reason || undefined })),
  summaryOf(routings, ({ maintenance }) => (maintenance === undefined ? undefined : { maintenance: true })),
  summaryOf(certificates, ({ source, issued }) => ({ source, until: issued === null ? undefined : dayText(issued.notAfter) })),
  summaryOf(operations, ({ kind, title, ended, stopped }) => ({ kind, title, state: ended?.as ?? stopped?.as ?? "running" })),
  summaryOf(fences, ({ state, cause }) => ({ state, cause })),
  summaryOf(alerts, ({ resolved, severity, summary }) => (resolved === null ? { severity, summary } : undefined)),
  summaryOf(silences, ({ because }) => ({ because })),
  summaryOf(operators, ({ role, admin, revoked }) => ({ role, admin, revoked: revoked === null ? undefined : true })),
  [
    "cluster",
    (_row, world) => {
      const { size, featureLevel, configuration, leader } = theCluster(world)?.row ?? {};
      return { size, feature_level: featureLevel, leader: leader?.node, configuration };
    },
  ],
]);

const leftOut = new Set(["backup-key", "backup-repository", "generation", "kept-backups", "ownership"]);
/** Their summaries read other rows, so they may differ although the row itself has not changed. */
const derived = new Set([workloads.name, services.name]);
const keysMax = 20;

/** By noun, in the order of the registry, and then by id. It yields after each thing. */
export function* compareWorlds(
  nouns: readonly Noun[],
  before: World,
  after: World,
  reader: Reader,
): Generator<void, readonly Difference[], undefined> {
  const differences = new Array<Difference>();
  for (const noun of nouns) {
    const summarise = (summaries.get(noun.name) ?? noun.backup?.wanted) as
      | ((row: unknown, world: World, id: string) => unknown)
      | undefined;
    if (summarise === undefined || leftOut.has(noun.name)) continue;
    // A summary holds no private value, but the backup of a row may hold it anywhere.
    const isPrivate = !mayReadValues(reader) && !summaries.has(noun.name) && hasPrivateEvents(noun);
    const ids = new Set([...before.all(noun), ...after.all(noun)].map(({ id }) => id));
    for (const id of [...ids].toSorted()) {
      yield;
      const earlier = before.get(noun, id);
      const later = after.get(noun, id);
      if (earlier?.index === later?.index && !derived.has(noun.name)) continue;
      const was = earlier && summarise(earlier.row, before, id);
      const is = later && summarise(later.row, after, id);
      if (was === undefined && is === undefined) continue;
      const action = chooseAction(was, is);
      // A new thing of a large kind is told by its name. What says more than that has a summary of its own.
      const hasKeys = action === "change" || (action === "add" && summaries.has(noun.name));
      const own = hasKeys ? changedTableKeys(asTable(was), asTable(is)).map(isPrivate ? withoutValues : forReaders) : [];
      const keys = [...own, ...listDefinitionKeys(noun.name, earlier, later, reader)];
      if (action === "change" && keys.length === 0) continue;
      const name = (isNamed(noun.name) && fullNameOfPart(later === undefined ? before : after, id)) || id;
      differences.push({ noun: noun.name, id, name, action, keys: keys.slice(0, keysMax), keyCount: keys.length });
    }
  }
  return differences;
}

const isNamed = (noun: string): boolean => ["workload", "app-service", "deployment", "routing", "volume"].includes(noun);

function chooseAction(was: unknown, is: unknown): Difference["action"] {
  if (was === undefined) return "add";
  return is === undefined ? "remove" : "change";
}

/** TOML has neither null nor undefined. */
const asTable = (value: unknown): unknown =>
  JSON.parse(JSON.stringify(value ?? {}, (_key, inner: unknown) => inner ?? undefined));

/** Definitions are compared by the keys of their files. */
function listDefinitionKeys(
  noun: string,
  earlier: Stored | undefined,
  later: Stored | undefined,
  reader: Reader,
): readonly ChangedKey[] {
  if (earlier === undefined || later === undefined || earlier.index === later.index) return [];
  if (noun === workloads.name) return changedSpecKeys((earlier.row as WorkloadRow).spec, (later.row as WorkloadRow).spec, reader);
  if (noun !== services.name) return [];
  const was = (earlier.row as ServiceRow).stable;
  const is = (later.row as ServiceRow).stable;
  return was === null || is === null ? [] : changedReleaseKeys(was, is, reader);
}
