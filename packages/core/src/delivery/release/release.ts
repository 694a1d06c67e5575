/** A release: one version of a service, with all that a rollback brings back. */
import * as Schema from "effect/Schema";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { between, listOf, matching } from "../../kernel/fields.ts";
import { instancesMax, Route, Routing } from "../routing/spec.ts";
import { ScalingPolicy } from "../scaling/policy.ts";
import { WorkloadSpec, type Template } from "../../workloads/spec/spec.ts";
import { Rollout } from "./rollout.ts";
import { hasSharedNetwork } from "../../workloads/spec/shared-network.ts";

/** Short enough for "-r" and a number to fit the name of a workload. */
export const ServiceName = matching(
  /^[a-z](?:[a-z0-9-]{0,30}[a-z0-9])?$/,
  "1 to 32 lower-case letters, digits and inner hyphens, a letter first",
);
export const DeploymentId = matching(/^[a-z][a-z0-9-]{0,31}\.[1-9]\d{0,5}$/, "SERVICE.NUMBER");
export const ReleaseNumber = between(1, 999_999);
export const Version = matching(/^\P{Cc}{0,64}$/u, "one line of at most 64 characters");

/** The stable and the candidate release share one routing, so each gets half of its instances and routes. */
export const totalMax = instancesMax / 2;
export const routesMax = 16;
export const Total = between(0, totalMax);

export const Content = Schema.Struct({
  version: Version,
  /** Its `replicas` and `service` are ignored. */
  spec: WorkloadSpec,
  routes: listOf(Route, routesMax),
  drain: Routing.fields.drain,
  concurrency: Routing.fields.concurrency,
  /** Its instances replace those of the release before, and do not run beside them. */
  inPlace: Schema.Boolean,
});
export type Content = typeof Content.Type;

export const ServiceRelease = Schema.Struct({ number: ReleaseNumber, ...Content.fields });
export type ServiceRelease = typeof ServiceRelease.Type;

/** What a blueprint says of a service besides its release. It takes effect at once. */
export const Settings = Schema.Struct({
  instances: Total,
  minAvailable: Schema.NullOr(between(1, totalMax)),
  rollout: Rollout,
  scaling: Schema.optionalKey(ScalingPolicy),
});
export type Settings = typeof Settings.Type;

export const DeclaredService = Schema.Struct({ name: ServiceName, settings: Settings, content: Content });
export type DeclaredService = typeof DeclaredService.Type;

export const withTemplate = (release: ServiceRelease, template: Template): ServiceRelease => ({
  ...release,
  spec: { ...release.spec, template },
});

/** Volumes belong to a workload's name, so releases in place share one. */
export const workloadName = (service: string, { number, inPlace }: Pick<ServiceRelease, "number" | "inPlace">): string =>
  inPlace ? service : `${service}-r${number}`;

export const deploymentId = (service: string, number: number): string => `${service}.${number}`;
export const serviceOf = (deployment: string): string => deployment.slice(0, deployment.indexOf("."));

/** Why two releases of this spec cannot run side by side. */
export function inPlaceReason({ type, template }: WorkloadSpec): string | undefined {
  const { volumes, singleton, stay, ports, container, peers } = template;
  if (type === "daemon") return "has one instance on each node";
  if (volumes.length > 0) return "has volumes";
  if (peers !== undefined) return "has [peers]";
  if (singleton) return "is a singleton";
  if (stay === true) return "stays on its nodes";
  if (container?.hostNetwork === true) return "has its node's network";
  if (hasSharedNetwork(template)) return "shares a network";
  // Two releases may not fit into the memory of one card.
  if (container?.cdiDevices !== undefined) return "has a CDI device";
  return ports.some(({ host }) => host !== undefined) ? "has a fixed port" : undefined;
}

/** Whether both releases can use the same instances. A difference in any other field needs no new ones. */
export const runsTheSame = (a: Content, b: Content): boolean =>
  a.inPlace === b.inPlace && a.spec.type === b.spec.type && isSameJson(a.spec.template, b.spec.template);

export const isSameContent = (a: Content, b: Content): boolean => isSameJson({ ...a, number: 0 }, { ...b, number: 0 });

/** The service's floor: the fewest instances that it should have. */
export const floorOf = ({ instances, minAvailable, scaling }: Settings): number =>
  scaling?.min ?? minAvailable ?? Math.ceil(instances / 2);
