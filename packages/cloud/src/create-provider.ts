/** The one place that knows all clouds: from the settings of a cluster to its provider. The command and the leader both come here. */
import { readFile } from "node:fs/promises";
import { make as redact } from "effect/Redacted";
import { type CloudSettings, zonesOf } from "@aether/core/internal/config/cloud-settings";
import { makeAwsProvider } from "./aws.ts";
import { azureCredentialsFrom } from "./azure/credentials.ts";
import { makeAzureProvider } from "./azure.ts";
import { CloudFailure } from "./contract/failure.ts";
import type { ResourceKind } from "./contract/infrastructure.ts";
import { makeGcpProvider } from "./gcp.ts";
import { makeHetznerProvider } from "./hetzner.ts";
import { systemClock, type Clock, type Random } from "./contract/clock.ts";
import { isLoopback } from "./http/endpoints.ts";
import { makeAccountLimits, type RateLimiter, type RateLimits } from "./http/rate-limiter.ts";
import type { RetryPolicy } from "./http/retry.ts";
import type { Transport } from "./http/transport.ts";
import { makeHttpTransport } from "./http/http-transport.ts";
import { buildMachineSpec, machinesOf } from "./contract/machine.ts";
import type { PreflightRequest } from "./contract/preflight.ts";
import type { CloudProvider, MachineSpec } from "./contract/provider.ts";

/** The providers' dependencies, which tests replace. Make one for each process, so that calls to one account share a rate limit. */
export interface CloudSeams {
  readonly transport: Transport;
  readonly clock: Clock;
  readonly random: Random;
  readonly limiterOf: (account: string, limits: RateLimits) => RateLimiter;
  readonly retry?: RetryPolicy;
}

export interface ProviderOptions {
  readonly settings: CloudSettings;
  /** The cluster's name. The provider makes instances only for this cluster. */
  readonly cluster: string;
  /** Credentials, AETHER_…_ENDPOINT and AETHER_SECRET_…; the program's environment. */
  readonly env: Readonly<Record<string, string | undefined>>;
  /** The profile in AWS's own configuration that the cluster file chooses. Nodes have none. */
  readonly profile?: string | undefined;
  readonly seams: CloudSeams;
  /** How many machines are to be made, for preflight's quotas; one when absent. */
  readonly count?: number;
  /** The private network's range, for preflight. */
  readonly range?: string | undefined;
  /** What bootstrap makes before the machines, for preflight. */
  readonly makes?: readonly ResourceKind[] | undefined;
}

/**
 * The real transport and clock. `close` ends idle connections. AETHER_CLOUD_PACE, above 0 and at most 1, scales all waits for the vendor,
 * for tests against a fake. Throws a RangeError for any other value.
 */
export function processSeams(
  env: Readonly<Record<string, string | undefined>> = {},
): CloudSeams & { readonly close: () => Promise<void> } {
  const transport = makeHttpTransport();
  const clock = pacedClock(parsePace(env));
  return { transport, clock, random: Math.random, limiterOf: makeAccountLimits(clock), close: () => transport.close() };
}

/**
 * AETHER_CLOUD_PACE if a vendor's endpoint is on loopback, else 1. Waiting is part of the proof that a machine is gone, so waits for a real
 * vendor are never shortened.
 */
export function parsePace(env: Readonly<Record<string, string | undefined>>): number {
  const pace = Number(env["AETHER_CLOUD_PACE"] ?? 1);
  if (!(pace > 0 && pace <= 1)) throw new RangeError("AETHER_CLOUD_PACE is above 0 and at most 1");
  const isFake = Object.entries(env).some(([name, text = ""]) => {
    return /^AETHER_(HETZNER|AWS|GCP|AZURE)_ENDPOINT$/.test(name) && URL.canParse(text) && isLoopback(new URL(text));
  });
  return isFake ? pace : 1;
}

/** Shortens only the sleeps. `now` stays true, because it goes into signatures, and a long deadline does no harm against a fake. */
function pacedClock(pace: number): Clock {
  if (pace === 1) return systemClock;
  return { now: systemClock.now, sleep: (ms, signal) => systemClock.sleep(Math.ceil(ms * pace), signal) };
}

/** Nothing is sent until an effect runs. Throws a CloudFailure: Auth without credentials, Invalid for an endpoint that cannot be. */
export function createProvider(options: ProviderOptions): CloudProvider {
  const { settings, count = 1, range, makes } = options;
  const [zone = settings.region] = zonesOf(settings);
  const machine = buildMachineSpec(settings, { zone, size: settings.instanceType });
  return factories[settings.provider](options, {
    machine,
    machines: machinesOf(settings),
    count,
    nodePort: settings.nodePort,
    range,
    makes,
  });
}

/** Makes one vendor's provider. `request` describes the machines that its preflight checks. */
type Factory = (options: ProviderOptions, request: PreflightRequest<MachineSpec>) => CloudProvider;

const factories: Readonly<Record<CloudSettings["provider"], Factory>> = {
  hetzner: ({ settings, cluster, env, seams }, request) => {
    const { HCLOUD_TOKEN: token = "" } = env;
    if (token === "") throw unauthenticated("hetzner", "the environment variable HCLOUD_TOKEN is not set");
    return makeHetznerProvider({ cluster, region: settings.region, ...request, token: redact(token), env }, seams);
  },
  aws: ({ settings, cluster, env, seams, profile }, request) => {
    const { account } = settings.aws;
    const chosen = { ...(account === undefined ? {} : { account }), ...(profile === undefined ? {} : { profile }) };
    return makeAwsProvider(
      { cluster, region: settings.region, ...request, env, ...chosen, targetGroup: settings.loadBalancer ?? undefined },
      seams,
    );
  },
  gcp: ({ settings, cluster, env, seams }, request) => {
    const { region, gcp } = settings;
    const options = { cluster, region, zones: zonesOf(settings), project: gcp.project ?? null, ...request, env };
    return makeGcpProvider(options, seams);
  },
  azure: ({ settings, cluster, env, seams }, request) => {
    const {
      subscription,
      resource_group: resourceGroup = `aether-${cluster}`,
      vault = null,
      admin_user: adminUser,
    } = settings.azure;
    if (subscription === undefined) {
      const message = "[azure] subscription, or AZURE_SUBSCRIPTION_ID, must be set";
      throw new CloudFailure({ _tag: "Invalid", provider: "azure", op: "read the options", message });
    }
    const place = { cluster, region: settings.region, subscription, resourceGroup, adminUser, vault };
    const readText = (path: string): Promise<string> => readFile(path, "utf8");
    return makeAzureProvider({ ...place, ...request, credentials: azureCredentialsFrom(env), env }, { ...seams, readText });
  },
};

const unauthenticated = (provider: "hetzner", message: string): CloudFailure =>
  new CloudFailure({ _tag: "Auth", kind: "unauthenticated", provider, op: "look for credentials", message });
