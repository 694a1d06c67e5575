/** Amazon Web Services: machines and disks on EC2, target groups, Secrets Manager, ACM. */
import { map } from "effect/Effect";
import { makeAcm } from "./aws/acm.ts";
import { makeCatalogue } from "./aws/catalogue.ts";
import { makeCertificates } from "./aws/certificates.ts";
import { accountGuard, guardCompute, guardDisks, type Guard } from "./aws/account-guard.ts";
import { makeCompute, defaultTimes, type AwsTimes } from "./aws/compute.ts";
import type { AwsCredentials, Environment } from "./aws/credentials.ts";
import { checkDiskPermissions, describeSize, makeDisks } from "./aws/disks.ts";
import { ec2Version, makeEc2 } from "./aws/ec2.ts";
import { makeElb } from "./aws/elb.ts";
import { makeImages } from "./aws/images.ts";
import { openTunnelPort } from "./aws/tunnel-port.ts";
import { makeListenerCertificates } from "./aws/listeners.ts";
import { makeLoadBalancers } from "./aws/load-balancers.ts";
import { preflight } from "./aws/preflight.ts";
import { makeSecretsManager } from "./aws/secrets-manager.ts";
import { makeSecrets } from "./aws/secrets.ts";
import { makeServices, type ServiceSeams } from "./aws/services.ts";
import { infrastructureChecks, makeInfrastructure } from "./aws/infrastructure.ts";
import { findNetwork } from "./aws/infrastructure-parts.ts";
import { madeTargetGroups } from "./aws/network-balancer.ts";
import { formCaller } from "./aws/wire.ts";
import { asEffect } from "./contract/failure.ts";
import { asPeer, clusterLabels } from "./contract/labels.ts";
import type { PreflightMachine, PreflightRequest } from "./contract/preflight.ts";
import type { CloudProvider } from "./contract/provider.ts";

export interface AwsOptions extends PreflightRequest<PreflightMachine> {
  readonly cluster: string;
  readonly region: string;
  /** The target group of `[cloud] load_balancer`, which the role that Aether makes must be allowed to change. */
  readonly targetGroup?: string | undefined;
  /** The only one in which anything is done, twelve digits; any when it is absent. */
  readonly account?: string;
  /** Chosen by a person for this cluster: keys in the environment do not count then, as with `--profile` of AWS's own tools. */
  readonly profile?: string;
  /** When absent they are looked for where AWS's own tools look: environment, profile, web identity, container, instance. */
  readonly credentials?: AwsCredentials;
  /**
   * The program's environment: AWS_…, and in place of the vendor's addresses AETHER_AWS_ENDPOINT or AETHER_AWS_<SERVICE>_ENDPOINT
   * (EC2, ELASTICLOADBALANCING, SECRETSMANAGER, ACM, STS, IAM) and AETHER_AWS_METADATA_ENDPOINT.
   */
  readonly env: Environment;
}

/** The provider's dependencies, which tests replace. `limiterOf` gives one rate limiter per account: see `makeAccountLimits`. */
export interface AwsSeams extends ServiceSeams {
  readonly times?: AwsTimes;
  /** Items per page of a list, 5 to 1000. Listing 1,000 machines took 340 MB of memory with pages of 1,000, and 240 MB with pages of 250. */
  readonly pageSize?: number;
}

/** The vendor's longest page of certificates. */
const certificatesOnPage = 1000;

/** Throws a CloudFailure Invalid when an endpoint in `env` cannot be used. Nothing is sent until an effect runs. */
export function makeAwsProvider(options: AwsOptions, seams: AwsSeams): CloudProvider {
  const { region, env, credentials = null, profile = null } = options;
  const { clock, times = defaultTimes, pageSize = 250 } = seams;
  const { pollMs, consistencyMs } = times;
  const services = makeServices(region, env, credentials, seams, profile);
  const ec2 = makeEc2(services.client("ec2"), pageSize);
  const images = makeImages(ec2, clock);
  const guard: Guard = options.account === undefined ? (effect) => effect : accountGuard(services.sts, options.account);
  const callEc2 = formCaller(ec2.client, "ec2", ec2Version);
  const ec2Parts = { cluster: options.cluster, ec2, call: callEc2, images, clock, times };
  const compute = guardCompute(makeCompute(ec2Parts), guard);
  const balancing = services.client("elasticloadbalancing");
  const elb = makeElb(balancing);
  const acm = makeAcm(services.client("acm"), Math.min(pageSize, certificatesOnPage));
  const parts = {
    callEc2,
    callElb: formCaller(balancing, "query", "2015-12-01"),
    callIam: formCaller(services.client("iam"), "query", "2010-05-08"),
    elb,
    region,
    targetGroup: options.targetGroup,
    clock,
    times,
  };
  return {
    name: "aws",
    compute,
    discovery: {
      peers: (cluster) => map(compute.list(clusterLabels(cluster)), (instances) => instances.map(asPeer)),
    },
    secrets: makeSecrets(makeSecretsManager(services.client("secretsmanager"))),
    loadBalancers: makeLoadBalancers({
      elb,
      ec2,
      madeGroups: (lb, signal) => madeTargetGroups(parts, lb, signal),
    }),
    infrastructure: makeInfrastructure(parts, guard),
    disks: guardDisks(makeDisks(ec2Parts), guard),
    describeSize: (size) => asEffect((signal) => describeSize(ec2Parts, size, signal)),
    certificates: { ...makeCertificates({ acm, clock, pollMs, consistencyMs }), ...makeListenerCertificates(balancing, elb) },
    openTunnelPort: (port) => asEffect((signal) => openTunnelPort(services.client("ec2"), options.machine, port, signal)),
    listZones: (size) =>
      asEffect(async (signal) => {
        const offerings = await makeCatalogue(ec2.client).offerings([size], signal);
        // A machine needs a subnet in its zone. The load balancer covers the zones of the same subnets.
        const { subnets } = await findNetwork(parts, options.machine.networks ?? [], signal);
        return (offerings.get(size) ?? []).filter((zone) => subnets.some((subnet) => subnet.zone === zone));
      }),
    preflight: asEffect(async (signal) => {
      const { machine, makes = [], account = null } = options;
      const checks = await preflight({ ec2, images, sts: services.sts, clock, account }, region, machine, signal, options);
      if (checks.some(({ ok }) => !ok)) return checks;
      const request = { owner: clusterLabels(options.cluster), networks: machine.networks ?? [] };
      const diskCheck = await checkDiskPermissions(ec2Parts, machine.zone ?? `${region}a`, request.owner, signal);
      return [...checks, diskCheck, ...(await infrastructureChecks(parts, makes, request, signal))];
    }),
  };
}
