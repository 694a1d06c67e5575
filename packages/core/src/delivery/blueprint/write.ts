/** From what an application runs back to its blueprint: the inverse of parse.ts. */
import type { CopyDeclaration } from "../copies/commands.ts";
import { withoutDefaults, withoutUndefined } from "../../config/toml/defaults.ts";
import type { Table } from "../../config/toml/file.ts";
import { writeKeys, writeWorkload, type WriteOptions } from "../../workloads/file/write.ts";
import type { WorkloadSpec } from "../../workloads/spec/spec.ts";
import type { DeclaredJob } from "../release/job.ts";
import { inPlaceReason, type DeclaredService } from "../release/release.ts";
import { whole, type Rollout } from "../release/rollout.ts";
import { redirectsByDefault } from "../routing/features.ts";
import { defaultDrain, isHttp } from "../routing/plan.ts";
import type { Route } from "../routing/spec.ts";
import { buildPolicy, scalingKeys, type ScalingTable } from "./scaling.ts";
import { applicationKeys, deploymentKeys, routeKeys, serviceKeys, stepKeys, type DeploymentTable } from "./schema.ts";
import { buildRollout } from "./strategies.ts";
import type { Renames } from "../rename/commands.ts";
import { splitMounts } from "./volumes.ts";
import { mountsApplicationVolume } from "../../workloads/spec/storage.ts";
import { findDataFolder } from "../../workloads/spec/node-folders.ts";

/** A blueprint with its artifacts and images pinned: what `DeployApplication` takes. */
export interface DeclaredApplication extends CopyDeclaration {
  readonly tenant?: string;
  readonly stage?: string;
  readonly services: readonly DeclaredService[];
  readonly jobs?: readonly DeclaredJob[];
  /** Only in what a file declares. The cluster's own form has none. */
  readonly renames?: Renames;
}

/** Without `name`. What a stage has overridden is written as the services' own. */
export function writeBlueprint(application: DeclaredApplication, options: WriteOptions): Table {
  const { tenant, stage, copyOf, generatedSecrets, services, jobs = [] } = application;
  const [first, ...others] = new Set(services.map(({ content }) => content.version));
  const isShared = others.length === 0 && options.withDefaults !== true;
  const split = (spec: WorkloadSpec) => splitMounts(spec, writeWorkload(spec, options));
  const workloadOf = (spec: WorkloadSpec): Table => {
    const { tenant: _tenant, type: _type, ...keys } = split(spec).table;
    return keys;
  };
  const specs = [...services.map(({ content }) => content.spec), ...jobs.map(({ spec }) => spec)];
  const declarations = specs
    .filter(({ template }) => mountsApplicationVolume(template))
    .flatMap((spec) => split(spec).declarations);
  const volumes = [...new Map(declarations.map((table) => [table["name"], table])).values()];
  return {
    ...writeKeys(
      { version: (isShared && first) || undefined, tenant, stage, generated_secrets: generatedSecrets, copy_of: copyOf },
      applicationKeys,
    ),
    ...(volumes.length > 0 && { volumes }),
    services: services.map((service) => {
      const { replicas: _replicas, ...workload } = workloadOf(service.content.spec);
      const version = isShared && first !== "" ? undefined : service.content.version;
      const declined = options.isExport === true && declinesHealthCheck(service.content.spec) && { health: false };
      return { ...writeServiceKeys(service, version), ...workload, ...declined, ...writeServiceTables(service, options) };
    }),
    ...(jobs.length > 0 && {
      jobs: jobs.map(({ name, spec }) => withoutUndefined({ name, before: spec.before, ...workloadOf(spec) })),
    }),
    ...(stage !== undefined && options.withDefaults !== true && { stages: { [stage]: {} } }),
  };
}

/** The reader gives a check to a service with a TCP port, unless its file has one or declines it. */
const declinesHealthCheck = ({ template: { ports, health, readiness } }: WorkloadSpec): boolean =>
  (health ?? readiness) == null && ports.some(({ protocol }) => protocol !== "udp");

function writeServiceKeys({ name, settings, content }: DeclaredService, version: string | undefined): Table {
  const hasSource = (content.spec.template.artifact ?? content.spec.template.image) !== undefined;
  const isInPlaceByDefault = (inPlaceReason(content.spec) ?? findDataFolder(content.spec)) !== undefined;
  const keys = {
    name,
    // Without the key it would be the name of the artifact.
    version: version === "" && !hasSource ? undefined : version,
    ...(content.spec.type === "daemon" ? { per_node: true } : { instances: settings.instances }),
    min_available: settings.minAvailable ?? undefined,
    in_place: content.inPlace === isInPlaceByDefault ? undefined : content.inPlace,
    concurrency: content.concurrency || undefined,
  };
  return writeKeys(keys, serviceKeys);
}

function writeServiceTables(service: DeclaredService, options: WriteOptions): Table {
  const { routes, drain } = service.content;
  const full = withoutUndefined(deploymentKeysOf(service.settings.rollout)) as DeploymentTable;
  const isKept = (_key: string, parent: string): boolean => parent === "steps";
  const { steps, ...rollout } =
    options.withDefaults === true ? full : withoutDefaults(full, (table) => buildRollout(table), isKept);
  const drains = {
    drain_timeout: drain.requestsMs === defaultDrain.requestsMs ? undefined : drain.requestsMs,
    websocket_drain_timeout: drain.connectionsMs === defaultDrain.connectionsMs ? undefined : drain.connectionsMs,
  };
  const deployment = {
    ...writeKeys({ ...rollout, ...drains }, deploymentKeys),
    ...(steps && { steps: steps.map((step) => writeKeys(step, stepKeys)) }),
  };
  const scaling = scalingKeysOf(service, options);
  return {
    ...(routes.length > 0 && { routes: routes.map((route) => writeKeys(routeKeysOf(route), routeKeys)) }),
    ...(Object.keys(deployment).length > 0 && { deployment }),
    ...(scaling && { scaling: writeKeys(scaling, scalingKeys) }),
  };
}

function routeKeysOf(route: Route): object {
  if (!isHttp(route)) return route;
  const { host, path, tls, protocol } = route;
  const redirects = route.redirectHttps === true;
  return {
    host,
    path,
    ...(typeof tls === "object" ? { ...(tls.cloud && { tls: "cloud" }), tls_secret: tls.secret } : { tls }),
    redirect_https: redirects === redirectsByDefault(tls) ? undefined : redirects,
    redirect_host: route.redirectHost,
    strip_prefix: route.stripPrefix,
    protocol,
    to: route.to,
    allow: route.allow,
    password_secret: route.passwordSecret,
    preflight_origins: route.preflightOrigins,
    error_html: route.errorPage,
    maintenance_html: route.maintenancePage,
  };
}

function deploymentKeysOf({ strategy, steps, matches, ...rollout }: Rollout): Table {
  const first = steps[0];
  const early = steps.slice(0, -1);
  return {
    strategy,
    hold: rollout.holdMs,
    gate: steps.at(-1)?.gate,
    gate_timeout: rollout.gateMs ?? undefined,
    ...(strategy === "rolling" && { batch: (first?.split ?? whole) / 100, observe: early[0]?.observeMs ?? undefined }),
    ...(strategy === "ab" && { percent: (first?.split ?? 0) / 100 }),
    ...Object.fromEntries(matches.map(({ by, name, value }) => [by, `${name}=${value}`])),
    max_error_rate: rollout.maxErrorRate / whole,
    max_latency: rollout.maxLatencyMs ?? undefined,
    min_requests: rollout.minRequests,
    ignore_single_client: rollout.ignoresSingleClient,
    evaluate_every: rollout.evaluateMs,
    healthy_for: rollout.healthyMs,
    healthy_within: rollout.startMs,
    progress_deadline: rollout.deadlineMs,
    ...(strategy === "canary" && {
      steps: early.map(({ split, observeMs, gate }) => ({
        percent: split / 100,
        observe: observeMs ?? undefined,
        gate: gate || undefined,
      })),
    }),
  };
}

function scalingKeysOf({ settings, content }: DeclaredService, { nameOf, withDefaults }: WriteOptions): ScalingTable | undefined {
  const { scaling: policy, instances } = settings;
  if (policy === undefined) return undefined;
  const full = withoutUndefined({
    max_instances: policy.max,
    min_instances: policy.min,
    cpu: policy.cpu,
    queue: policy.queue ?? undefined,
    requests: policy.requests ?? undefined,
    latency: policy.latencyMs ?? undefined,
    error_rate: policy.errorRate,
    stable_window: policy.stableMs,
    panic_window: policy.panicMs,
    cool_down: policy.coolDownMs,
    forecast: policy.forecast,
    model: policy.model === null ? undefined : nameOf(policy.model),
  }) as ScalingTable;
  const service = { instances, concurrency: content.concurrency, hasRoutes: content.routes.length > 0 };
  const isKept = (key: string): boolean => key === "max_instances" || key === "model";
  return withDefaults === true ? full : withoutDefaults(full, (table) => buildPolicy(table, service), isKept);
}
