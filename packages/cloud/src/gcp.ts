/** Google Cloud as a place for machines: one project, the zones of one region. Several clusters may share it. */
import { readFile } from "node:fs/promises";
import { map } from "effect/Effect";
import { asEffect } from "./contract/failure.ts";
import { makeCatalogApi } from "./gcp/catalog-api.ts";
import { makeCertificateApi } from "./gcp/certificate-api.ts";
import { makeCertificates } from "./gcp/certificates.ts";
import { makeComputeApi } from "./gcp/compute-api.ts";
import { makeCompute } from "./gcp/compute.ts";
import type { ReadFile } from "./gcp/credentials.ts";
import { describeSize, makeDisks } from "./gcp/disks.ts";
import { fault } from "./gcp/failure.ts";
import { makeInfrastructure } from "./gcp/infrastructure.ts";
import { makeLoadBalancers } from "./gcp/load-balancers.ts";
import { makeMapEntries } from "./gcp/map-entries.ts";
import { makeOperationWaiter } from "./gcp/operations.ts";
import { defaultTimes, type GcpTimes } from "./gcp/owned.ts";
import { listZones } from "./gcp/preflight-machines.ts";
import type { WantedMachine } from "./gcp/preflight-parts.ts";
import { projectOf, toResourcePath } from "./gcp/preflight-network.ts";
import { preflight } from "./gcp/preflight.ts";
import { makeSecrets } from "./gcp/secrets.ts";
import { makeSession } from "./gcp/session.ts";
import { openTunnelPort } from "./gcp/tunnel-port.ts";
import type { Clock, Random } from "./contract/clock.ts";
import type { RateLimiter, RateLimits } from "./http/rate-limiter.ts";
import type { RetryPolicy } from "./http/retry.ts";
import type { Transport } from "./http/transport.ts";
import { asPeer, clusterLabels } from "./contract/labels.ts";
import type { PreflightRequest } from "./contract/preflight.ts";
import type { CloudProvider } from "./contract/provider.ts";

export interface GcpOptions extends PreflightRequest<WantedMachine> {
  readonly cluster: string;
  /** "europe-west1". Outages of others do not matter. */
  readonly region: string;
  /** Of that region, "europe-west1-b"; the first is for what names none. */
  readonly zones: readonly string[];
  /** Null: GOOGLE_CLOUD_PROJECT, then the one that the credentials or the machine name. */
  readonly project: string | null;
  /** GOOGLE_APPLICATION_CREDENTIALS, HOME, AETHER_GCP_…_ENDPOINT; the program's environment. */
  readonly env: Readonly<Record<string, string | undefined>>;
}

/** What the provider is given of the world outside. */
export interface GcpSeams {
  readonly transport: Transport;
  readonly clock: Clock;
  readonly random: Random;
  /** One for each account in this process: `makeAccountLimits`. */
  readonly limiterOf: (account: string, limits: RateLimits) => RateLimiter;
  readonly times?: GcpTimes;
  readonly retry?: RetryPolicy;
  /** Things on a page of a list, 1 to 500. */
  readonly pageSize?: number;
  /** Of credentials; the disk's when absent. */
  readonly readFile?: ReadFile;
}

/**
 * Throws a CloudFailure Invalid when an endpoint in `env` cannot be used. Credentials are looked for, and anything is sent, only when an
 * effect runs.
 */
export function makeGcpProvider(options: GcpOptions, seams: GcpSeams): CloudProvider {
  const { transport, clock, random, limiterOf, retry, times = defaultTimes, pageSize } = seams;
  const { cluster, region, zones, env } = options;
  const session = makeSession({
    env,
    project: options.project,
    readFile: seams.readFile ?? fileOrNull,
    transport,
    clock,
    random,
    limiterOf,
    ...(retry === undefined ? {} : { retry }),
  });
  const { project } = session;
  const sized = pageSize === undefined ? {} : { pageSize };
  const api = makeComputeApi({ client: session.compute, project, region, ...sized });
  const operations = makeOperationWaiter(api, clock, times);
  const catalog = makeCatalogApi({ ...session, ...sized });
  const computing = { cluster, catalog, region, zones, project, api, operations, clock, random, times };
  const compute = makeCompute(computing);
  const client = session.certificatemanager;
  const certifying = { api: makeCertificateApi({ client, project, ...sized }), clock, times };
  const findParts = async (signal: AbortSignal) => {
    const place = { project: await project(signal), region };
    const networkProject = projectOf(toResourcePath(place, options.machine.networks[0] ?? ""));
    return { ...session, ...place, networkProject, client: session.compute, api, catalog, clock, times };
  };
  return {
    name: "gcp",
    compute,
    discovery: {
      peers: (wanted) => map(compute.list(clusterLabels(wanted)), (instances) => instances.map(asPeer)),
    },
    disks: makeDisks(computing),
    describeSize: (size) => asEffect((signal) => describeSize(catalog, region, size, signal)),
    secrets: makeSecrets({ client: session.secretmanager, project }),
    loadBalancers: makeLoadBalancers({ cluster, api, operations, random }),
    certificates: { ...makeCertificates(certifying), ...makeMapEntries({ ...certifying, cluster, client, project }) },
    infrastructure: makeInfrastructure(findParts),
    openTunnelPort: (port) => asEffect(async (signal) => openTunnelPort(await findParts(signal), options.machine, port, signal)),
    listZones: (size) => asEffect((signal) => listZones(catalog, region, size, signal)),
    preflight: asEffect((signal) => {
      const machines = options.machines ?? zones.map((zone) => ({ ...options.machine, zone }));
      const { count = 1, nodePort = 7400, range, makes } = options;
      return preflight({ api: catalog, session, region, machines, count, nodePort, range, makes, now: clock.now }, signal);
    }),
  };
}

async function fileOrNull(path: string): Promise<string | null> {
  try {
    return await readFile(path, "utf8");
  } catch (error) {
    const { code = "" } = error as NodeJS.ErrnoException;
    if (code === "ENOENT" || code === "ENOTDIR") return null;
    const message = `${path} cannot be read (${code})`;
    throw fault({ _tag: "Auth", kind: "unauthenticated", op: "find credentials", code, message });
  }
}
