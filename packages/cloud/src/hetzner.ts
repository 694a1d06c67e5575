/** The provider for Hetzner Cloud. An API token belongs to one Hetzner project, which several clusters may share. */
import { createHash } from "node:crypto";
import { map } from "effect/Effect";
import { value as reveal, type Redacted } from "effect/Redacted";
import { asEffect } from "./contract/failure.ts";
import { makeActionWaiter } from "./hetzner/actions.ts";
import { makeHetznerApi } from "./hetzner/api.ts";
import { fetchPrices } from "./hetzner/catalogue.ts";
import { makeCertificates } from "./hetzner/certificates.ts";
import { defaultTimes, makeCompute, type HetznerTimes } from "./hetzner/compute.ts";
import { describeSize, makeDisks } from "./hetzner/disks.ts";
import { classifyHetzner, remainingCalls } from "./hetzner/errors.ts";
import { makeInfrastructure } from "./hetzner/infrastructure.ts";
import { makeLoadBalancers } from "./hetzner/load-balancers.ts";
import { preflight } from "./hetzner/preflight.ts";
import { makeServiceCertificates } from "./hetzner/service-certificates.ts";
import { openTunnelPort } from "./hetzner/tunnel-port.ts";
import { makeApiClient } from "./http/api-client.ts";
import type { Clock, Random } from "./contract/clock.ts";
import { endpointsFrom } from "./http/endpoints.ts";
import type { RateLimiter, RateLimits } from "./http/rate-limiter.ts";
import type { RetryPolicy } from "./http/retry.ts";
import { bearer } from "./http/signer.ts";
import type { Transport } from "./http/transport.ts";
import { asPeer, clusterLabels } from "./contract/labels.ts";
import type { PreflightMachine, PreflightRequest } from "./contract/preflight.ts";
import type { CloudProvider } from "./contract/provider.ts";
import { envSecrets } from "./secrets/env-secrets.ts";

export interface HetznerOptions extends PreflightRequest<PreflightMachine> {
  readonly cluster: string;
  /** A Hetzner location, such as "fsn1". It is used for machines that name no zone. */
  readonly region: string;
  readonly token: Redacted;
  /** AETHER_HETZNER_ENDPOINT and AETHER_SECRET_…; the program's environment. */
  readonly env: Readonly<Record<string, string | undefined>>;
}

/** The provider's I/O, time and randomness, which tests replace. */
export interface HetznerSeams {
  readonly transport: Transport;
  readonly clock: Clock;
  readonly random: Random;
  /** One for each account in this process: `makeAccountLimits`. */
  readonly limiterOf: (account: string, limits: RateLimits) => RateLimiter;
  readonly times?: HetznerTimes;
  readonly retry?: RetryPolicy;
  /** Things on a page of a list, 1 to 50. */
  readonly pageSize?: number;
}

/** 3600 calls an hour, refilled one a second. A burst is held well below, because other programs share the account. */
const rateLimits: RateLimits = { burst: 600, perSecond: 1, waitingMax: 1000 };

/** Throws a CloudFailure Invalid when the endpoint in `env` cannot be used. Nothing is sent until an effect runs. */
export function makeHetznerProvider(options: HetznerOptions, seams: HetznerSeams): CloudProvider {
  const { transport, clock, random, times = defaultTimes } = seams;
  const base = endpointsFrom("hetzner", options.env, () => "https://api.hetzner.cloud/v1").base("cloud");
  const client = makeApiClient({
    provider: "hetzner",
    base,
    signer: bearer(options.token),
    transport,
    limiter: seams.limiterOf(accountOf(base, options.token), rateLimits),
    clock,
    random,
    ...(seams.retry === undefined ? {} : { retry: seams.retry }),
    classify: classifyHetzner,
    remaining: remainingCalls,
  });
  const api = makeHetznerApi(client, seams.pageSize);
  const actions = makeActionWaiter(api, clock, times.pollMs, times.actionMs);
  const parts = { cluster: options.cluster, region: options.region, api, actions, clock, times };
  const compute = makeCompute(parts);
  const locations = (options.machines ?? [options.machine]).map(({ zone }) => zone ?? options.region);
  return {
    name: "hetzner",
    compute,
    discovery: {
      peers: (cluster) => map(compute.list(clusterLabels(cluster)), (instances) => instances.map(asPeer)),
    },
    secrets: envSecrets("hetzner", options.env),
    loadBalancers: makeLoadBalancers({ api, actions }),
    certificates: {
      ...makeCertificates({ api, now: clock.now }),
      ...makeServiceCertificates(api, actions),
    },
    infrastructure: makeInfrastructure({ ...parts, locations, range: options.range }),
    disks: makeDisks(parts),
    describeSize: (size) => asEffect((signal) => describeSize(parts, size, signal)),
    prices: asEffect((signal) => fetchPrices(client, signal)),
    openTunnelPort: (port) => asEffect((signal) => openTunnelPort({ client, actions }, options.machine, port, signal)),
    preflight: asEffect((signal) => preflight(api, options.region, options.machine, signal, options, clock.now)),
  };
}

/** The rate limiter's key: a digest, so that it reveals no token. Two tokens of one project get two limiters. */
const accountOf = (base: URL, token: Redacted): string =>
  `hetzner ${base.origin} ${createHash("sha256").update(reveal(token)).digest("hex").slice(0, 16)}`;
