/** Scaling, going back to an earlier release, removal, and the leader's steps. */
import { DeploymentRequested } from "../deployment/events.ts";
import { deploymentsOf } from "../deployment/state.ts";
import { reject, type Command, type Decide, type DecideContext, type Decision, type Rejection } from "../../kernel/command.ts";
import type { Identity } from "../../kernel/event.ts";
import type { World } from "../../kernel/world.ts";
import { deploymentId, routesMax, runsTheSame, type ServiceRelease } from "../release/release.ts";
import { fastRollout } from "../release/rollout.ts";
import { narrowGrant } from "../release/withdrawn-grant.ts";
import { visibleWorkload } from "../../workloads/tenant/tenant-visibility.ts";
import { specRefusal } from "../../workloads/tenant/policy.ts";
import { actorRefusal } from "../../cluster/cluster/access.ts";
import * as commands from "./commands.ts";
import { validateRelease } from "./deploy-rule.ts";
import { ServiceRemovalOrdered, ServiceScaled } from "./events.ts";
import { isOwn } from "./deployment-retention.ts";
import { revertJobs } from "./job-changes.ts";
import { numbered, planService } from "./plan.ts";
import { withPresentGuards } from "./present-guards.ts";
import { revertProjectValues, withValuesOf } from "./project-values.ts";
import { hasSize, resizeForRollback } from "./resizing.ts";
import { services, visibleService, type Service } from "./state.ts";
import { fullNameOf } from "../../workloads/names/names.ts";
import { nameOfWorkload, titleOfDeployment } from "../../workloads/names/resolve.ts";

export function noService(world: World, caller: Identity, name: string): Rejection {
  const isPlain = visibleWorkload(world, caller, name) !== undefined;
  const hint = isPlain ? "that is a workload: change replicas in its file, then: aether run FILE" : "see: aether app list";
  return reject("not_found", `there is no service ${name}`, hint);
}

export const serviceRules = [
  commands.ScaleService.decidedBy(
    withService(({ id, row }, { total, floor = row.floor, cause }, world, { actor }) => {
      const fixed = fixedCountRefusal(world, { id, row }, total);
      if (fixed !== null) return fixed;
      const least = row.settings.minAvailable ?? 0;
      if (Math.min(total, floor) < least)
        return reject(
          "conflict",
          `the blueprint of ${id} has min_available = ${least}`,
          total === 0 ? `to stop it: aether app stop ${fullNameOf(world, id)}` : "lower it there first, then: aether deploy FILE",
        );
      if (total < floor)
        return reject(
          "conflict",
          `${id} has a floor of ${floor} instances`,
          `aether app scale ${nameOfWorkload(world, id)} --instances N sets it`,
        );
      // Scaling may have decided just before an operator stopped the service.
      const isLate = actor.role === "member" && ((row.total === 0 && floor === 0) || row.isStopped === true);
      // A total from a person applies to both sides, and survives a rollback. One from autoscaling may only raise the stable side's total.
      const before = actor.role === "member" && row.before && { ...row.before, total: Math.max(total, row.before.total) };
      const size = { total, floor, ...(before && { before }) };
      if (isLate || hasSize(row, size)) return { events: [] };
      const refusal = total > row.total && row.stable !== null ? specRefusal(world, actor, row.stable.spec) : null;
      return refusal ?? { events: [ServiceScaled.of(id, { ...size, cause })] };
    }),
  ),
  commands.RevertService.decidedBy(
    withService((service, { to, together = [] }, world, context) => {
      const { id, row } = service;
      const open = deploymentsOf(world, id, "open").find((each) => each.row.state !== "draining");
      if (open !== undefined)
        return reject(
          "conflict",
          `${titleOfDeployment(world, open.id)} is ${open.row.state}`,
          `to take that back: aether deploy rollback ${nameOfWorkload(world, open.id)}`,
        );
      const earlier = earlierRelease(world, { id, row }, to);
      const name = nameOfWorkload(world, id);
      if (earlier === null) {
        const message = to === undefined ? `${id} has no earlier release` : `${id} has no completed release ${to}`;
        return reject("not_found", message, `see: aether app history ${name}`);
      }
      const values = revertProjectValues(world, service, earlier, together);
      if (row.stable !== null && to !== undefined && runsTheSame(earlier, row.stable) && values.events.length === 0)
        return reject("conflict", `${id} runs release ${to} already`, `see: aether app history ${name}`);
      const guarded = withPresentGuards(withPresentSharing(earlier, row.stable), row.stable);
      const next = numbered(world, id, narrowGrant(guarded, row.stable?.spec.sharedWith));
      const release = values.events.length === 0 ? next : withValuesOf(next, next.number);
      if (release.routes.length > routesMax)
        return reject(
          "too_many",
          `with today's guarded routes, that release has more than ${routesMax}`,
          "deploy its blueprint instead",
        );
      const deployment = deploymentId(id, release.number);
      const request = { cause: "rollback", release, rollout: fastRollout(row.settings.rollout), together: [] } as const;
      const jobs =
        validateRelease(world, context, id, release) ?? revertJobs(world, context.actor, { id, row }, deployment, context.at);
      if ("rejected" in jobs) return jobs;
      const resized = resizeForRollback(world, { id, row }, release);
      const answer = {
        deployment,
        notes: [`${name} returns to release ${earlier.number}, as release ${release.number}`, ...values.notes],
      };
      return { events: [...values.events, ...resized, DeploymentRequested.of(deployment, request), ...jobs], answer };
    }),
  ),
  commands.RemoveService.decidedBy((world, { id }, context) => {
    const service = visibleService(world, context.actor, id);
    if (service === undefined) return noService(world, context.actor, id);
    return actorRefusal(world, context) ?? { events: service.row.removing ? [] : [ServiceRemovalOrdered.of(id, {})] };
  }),
  commands.ReconcileService.decidedBy((world, { id }, { at }) => {
    const service = world.get(services, id);
    return { events: service === undefined ? [] : planService(world, service, at).events };
  }),
];

function fixedCountRefusal(world: World, { id, row }: Pick<Service, "id" | "row">, total: number): Rejection | null {
  const spec = (deploymentsOf(world, id, "open")[0]?.row.release ?? row.stable)?.spec;
  const name = fullNameOf(world, id);
  if (spec?.type === "daemon")
    return reject(
      "conflict",
      `${name} has one instance on each node`,
      `change its constraints, or stop it: aether app stop ${name}`,
    );
  if (spec?.template.container?.sharesNetwork !== true || total <= 1) return null;
  return reject("conflict", `${name} shares its network, so it has one instance`, "scale the services in its network instead");
}

/** A service that goes back still shares its network, because its side containers cannot run without that. */
function withPresentSharing(earlier: ServiceRelease, present: ServiceRelease | null): ServiceRelease {
  if (present?.spec.template.container?.sharesNetwork !== true) return earlier;
  const { spec } = earlier;
  const container = { ...spec.template.container, sharesNetwork: true } as const;
  return { ...earlier, inPlace: true, spec: { ...spec, template: { ...spec.template, container } } };
}

/** The release to go back to, which must have completed. After a restore into a new cluster no deployment is on record. */
function earlierRelease(world: World, service: Pick<Service, "id" | "row">, to: number | undefined): ServiceRelease | null {
  const { stable, previous } = service.row;
  const all = deploymentsOf(world, service.id).flatMap((each) => (isOwn(service, each) ? [each.row] : []));
  // A restored service's history may go on after the backup.
  const isWanted = ({ number }: ServiceRelease): boolean =>
    to === undefined ? number < (stable?.number ?? Infinity) : number === to;
  const hasFailed = all.some(({ release, state }) => release.number === previous?.number && state === "failed");
  const completed = all.filter(({ state }) => state === "completed").map(({ release }) => release);
  return [...(previous === null || hasFailed ? [] : [previous]), ...completed].find(isWanted) ?? null;
}

export function withService<C extends Command>(
  rule: (service: Service, command: C, world: World, context: DecideContext) => Decision,
): Decide<C> {
  return (world, command, context) => {
    const service = visibleService(world, context.actor, command.id);
    if (service === undefined) return noService(world, context.actor, command.id);
    if (service.row.removing)
      return reject("conflict", `${command.id} is being removed`, "when that has ended: aether deploy FILE");
    return actorRefusal(world, context) ?? rule(service, command, world, context);
  };
}
