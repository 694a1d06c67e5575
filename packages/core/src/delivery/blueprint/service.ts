/** One entry of `[[services]]`: a workload file, and the keys that a blueprint adds. */
import type { Path } from "../../config/toml/positions.ts";
import { nearest } from "../../kernel/nearest.ts";
import { inPlaceReason, type Content, type DeclaredService, type Settings } from "../release/release.ts";
import type { Strategy } from "../release/rollout.ts";
import { defaultDrain } from "../routing/plan.ts";
import type { Route } from "../routing/spec.ts";
import { readWorkloadTree, type ParsedWorkload } from "../../workloads/file/parse.ts";
import { refuseBothSpellings } from "../../workloads/file/count-key.ts";
import { isTable } from "../../config/toml/file.ts";
import type { WorkloadReader, FileEnvironment } from "../../workloads/file/reader.ts";
import { sectionsByName, topKeys } from "../../workloads/file/schema.ts";
import { slippedKeyWarnings } from "../../workloads/file/slipped-keys.ts";
import { toSpec } from "../../workloads/file/to-spec.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";
import { readScaling, parseScaling, type ParsedScaling, type ScalingTable } from "./scaling.ts";
import { foreignKeys, serviceKeys, type DeploymentTable } from "./schema.ts";
import { laid } from "./stages.ts";
import { buildRollout } from "./strategies.ts";
import { checkRoutePorts, readDeployment, readRoutes, readTable, type Table } from "./tables.ts";
import { withMounts, type VolumeMount } from "./volumes.ts";
import { withFailover } from "./failover.ts";
import { findDataFolder } from "../../workloads/spec/node-folders.ts";

export interface ParsedService {
  readonly name: string;
  readonly renamedFrom?: string;
  readonly settings: Settings;
  /** The spec is added later, once the workload's files and artifacts have been resolved to digests. */
  readonly content: Omit<Content, "spec">;
  readonly workload: ParsedWorkload;
  readonly scaling: ParsedScaling | undefined;
  readonly mounts?: readonly VolumeMount[];
}

/** What the rest of the blueprint and the command line give to each service. */
export interface Shared {
  readonly around: FileEnvironment;
  readonly defaultName: string | undefined;
  readonly version: string | undefined;
  readonly environment: unknown;
  readonly failoverMs?: number | undefined;
  readonly deployment: DeploymentTable;
  readonly scaling: ScalingTable | undefined;
  readonly strategy: Strategy | undefined;
  /** It was written as one of `[[slices]]`: see original-form.ts. */
  readonly isSlice?: boolean | undefined;
}

export const declaredService = ({ name, settings, content, mounts }: ParsedService, spec: WorkloadSpec): DeclaredService => ({
  name,
  settings,
  content: { ...content, spec: withMounts(spec, mounts) },
});

const ownTables = ["routes", "deployment", "scaling"];

export function readService(reader: WorkloadReader, table: Table, path: Path, shared: Shared): ParsedService {
  const { own, ofWorkload } = splitKeys(reader, table, path);
  const keys = readTable(reader, own, serviceKeys, path);
  const { name = shared.defaultName ?? "", min_available: minAvailable = null, concurrency = 0 } = keys;
  refuseBothSpellings(reader, table, path);
  const writtenCount = keys.instances ?? keys.replicas;
  const routes = readRoutes(reader, table["routes"], [...path, "routes"]);
  // Routes that cannot be read bring their port all the same, or its lack would be reported too.
  const hasRoutes = routes.length > 0 || ["route", "routes"].some((key) => key in table && reader.isBroken([...path, key]));
  const tables = [
    keys.per_node === true ? undefined : shared.scaling,
    readScaling(reader, table["scaling"], [...path, "scaling"]),
  ];
  const scaling = parseScaling(reader, shared.around, tables, {
    path,
    instances: writtenCount,
    minAvailable,
    concurrency,
    hasRoutes,
  });
  const instances = writtenCount ?? scaling?.policy.min ?? 1;
  // A key that is wrong already gets no further fault.
  const isValid = (...key: Path): boolean => !reader.isBroken([...path, ...key]);
  if (name === "" && isValid("name")) reader.fault([...path, "name"], "name is missing", 'for example: name = "web"');
  if (minAvailable !== null && minAvailable > instances && isValid("instances") && isValid("replicas"))
    reader.fault(
      [...path, "min_available"],
      `min_available is above instances, which is ${instances}`,
      "lower it, or raise instances",
    );
  if (minAvailable !== null && "max_unavailable" in table)
    reader.fault([...path, "min_available"], "max_unavailable is given as well", "write only one of the two");

  const typed = keys.per_node === true ? asDaemon(reader, table, path, ofWorkload) : withFailover(ofWorkload, shared.failoverMs);
  const workload = readWorkload(reader, withDefaults(typed, hasRoutes, routes[0], shared), path, shared.around);
  const deployment = { ...shared.deployment, ...readDeployment(reader, table["deployment"], [...path, "deployment"]) };

  const spec = toSpec(workload.file, {});
  const hasBrokenPorts = reader.faults.some((fault) => [...path, "ports"].every((part, at) => fault.path[at] === part));
  if (!hasBrokenPorts) checkRoutePorts(reader, routes, spec.template.ports, [...path, "routes"]);
  const whyInPlace = inPlaceReason(spec) ?? explainChosenInPlace(spec, keys.in_place);
  // The flag is for the whole application, so it passes over a service that has no choice.
  const skipsStrategy = whyInPlace !== undefined && (shared.strategy ?? "immediate") !== "immediate";
  const rollout = buildRollout(deployment, skipsStrategy ? "immediate" : shared.strategy);
  const warnings = [...(workload.warnings ?? [])];
  if (skipsStrategy) warnings.push(`it ${whyInPlace}, so --strategy skips it, and a change replaces it in place`);
  if (whyInPlace !== undefined && (rollout.strategy !== "immediate" || keys.in_place === false))
    reader.fault(
      path,
      `${name} ${whyInPlace}, so two releases cannot run side by side`,
      'give it [services.deployment] with strategy = "immediate"',
    );

  const source = workload.sources.find(({ key }) => key === "artifact" || key === "image")?.text ?? "";
  const drain = {
    requestsMs: deployment.drain_timeout ?? defaultDrain.requestsMs,
    connectionsMs: deployment.websocket_drain_timeout ?? defaultDrain.connectionsMs,
  };
  const version = keys.version ?? shared.version ?? source.slice(source.lastIndexOf("/") + 1).slice(0, 64);
  return {
    name,
    ...(keys.renamed_from !== undefined && { renamedFrom: keys.renamed_from }),
    settings: { instances, minAvailable, rollout, ...(scaling && { scaling: scaling.policy }) },
    scaling,
    content: { version, routes, drain, concurrency, inPlace: whyInPlace !== undefined },
    workload: { ...workload, warnings },
  };
}

/** Why a service is replaced in place, although the cluster could run two of its releases. */
function explainChosenInPlace(spec: WorkloadSpec, inPlace: boolean | undefined): string | undefined {
  if (inPlace !== undefined) return inPlace ? "has in_place = true" : undefined;
  const folder = findDataFolder(spec);
  return folder === undefined ? undefined : `writes to the node's folder ${folder} without shared_mounts = true`;
}

/**
 * Separates a service's keys into the blueprint's `own` and those of a workload file. The tables of `ownTables` go into neither. An unknown
 * key is reported here if it resembles one of the blueprint's, and is otherwise left to the workload's reader.
 */
function splitKeys(reader: WorkloadReader, table: Table, path: Path): { readonly own: Table; readonly ofWorkload: Table } {
  const own: Table = {};
  const ofWorkload: Table = {};
  for (const [key, value] of Object.entries(table)) {
    const isOfWorkload = Object.hasOwn(topKeys, key) || sectionsByName.has(key);
    const guess = key === "count" || key === "scale" ? "instances" : key.toLowerCase();
    const near = isOfWorkload ? undefined : nearest(guess, [...Object.keys(serviceKeys), ...ownTables]);
    if (Object.hasOwn(serviceKeys, key)) own[key] = value;
    else if (Object.hasOwn(foreignKeys, key)) reader.fault([...path, key], `a service has no ${key}`, foreignKeys[key] ?? "");
    else if (near === undefined) ofWorkload[key] = value;
    else if (near !== key) reader.fault([...path, key], `${key} is not known`, `did you mean ${near}?`);
  }
  return { own, ofWorkload };
}

/** `table` is the service as it was written, and `workload` its part for the reader of workloads. */
function asDaemon(reader: WorkloadReader, table: Table, path: Path, workload: Table): Table {
  for (const key of ["instances", "replicas", "min_available", "scaling"].filter((each) => each in table))
    reader.fault([...path, key], `a service with one instance on each node has no ${key}`, "leave one of the two out");
  return { ...workload, type: "daemon" };
}

/** Adds a port for the routes, the shared environment, and a health check, without which an instance would get requests before it listens. */
function withDefaults(table: Table, hasRoutes: boolean, firstRoute: Route | undefined, { environment, isSlice }: Shared): Table {
  const ports = table["ports"] ?? (hasRoutes ? [{ name: "http" }] : undefined);
  const tcpPorts = Array.isArray(ports) ? ports.filter(isTable).filter((port) => port["protocol"] !== "udp") : [];
  // The check tries the port that visitors come to.
  const routed = firstRoute?.to !== undefined && tcpPorts.some(({ name }) => name === firstRoute.to) && { port: firstRoute.to };
  const health = table["health"] ?? (tcpPorts.length > 0 && !("readiness" in table) ? { interval: "2s", ...routed } : undefined);
  // A slice that asked for no port need not listen: it gets one, and no check.
  const filled = {
    ...table,
    ports: ports ?? (isSlice === true ? [{ name: "http" }] : undefined),
    health: health === false ? undefined : health,
    environment: laid(environment, table["environment"]),
  };
  return Object.fromEntries(Object.entries(filled).filter(([, value]) => value !== undefined));
}

/** Reads the keys of a workload file in a service or job, and rewords its faults for a blueprint. `path` begins with "services" or "jobs". */
export function readWorkload(reader: WorkloadReader, table: Table, path: Path, around: FileEnvironment): ParsedWorkload {
  const { workload, faults } = readWorkloadTree(table, around, "service");
  const reworded = (text: string): string =>
    text
      .replace(/the top of the file, above the first \[section\]$/, `just below [[${path[0]}]]`)
      .replaceAll("workload file", "blueprint")
      .replaceAll(/\[(\w+)\]/g, (header, name: string) => (sectionsByName.has(name) ? `[${path[0]}.${name}]` : header));
  for (const { path: inner, message, hint } of faults) reader.fault([...path, ...inner], reworded(message), reworded(hint));
  const slipped = around.isGenerated === true ? [] : slippedKeyWarnings(workload.file, path[0] === "services" ? serviceKeys : {});
  return { ...workload, warnings: [...new Set([...(workload.warnings ?? []), ...slipped])].map(reworded) };
}
