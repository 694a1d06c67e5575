/** The routes of applications and deployments. */
import * as Schema from "effect/Schema";
import { ExpireApplication } from "../copies/commands.ts";
import * as steering from "../deployment/commands.ts";
import { Judgement } from "../deployment/canary-analysis.ts";
import { deployments } from "../deployment/state.ts";
import { reject, type Command } from "../../kernel/command.ts";
import type { Identity } from "../../kernel/event.ts";
import { consistency, Count, listQuery, named, nextPage, Written, writtenWith } from "../../kernel/route-shapes.ts";
import { readers, route, routeGroup } from "../../kernel/route.ts";
import type { World } from "../../kernel/world.ts";
import { serviceOf } from "../release/release.ts";
import { consentTo } from "../../cluster/consent/commands.ts";
import * as commands from "./commands.ts";
import { describeChanges } from "./release-changes.ts";
import { noService } from "./service-rules.ts";
import { DeploymentShown, DeploymentSummary, DeployPlan, ServiceShown } from "./shapes.ts";
import { showDeployment, showService, summarise } from "./show.ts";
import { services, visibleService } from "./state.ts";
import { noDeployment } from "./steering-rules.ts";

// `tenants: "own"` admits a tenant's people, and confines them to their tenant's things.
const read = { method: "GET", roles: readers, tenants: "own" } as const;
const write = { method: "POST", roles: ["operator"], tenants: "own", success: Written } as const;
const byName = { name: Schema.String };
const byId = { id: Schema.String };
const ofApplication = { ...listQuery, application: Schema.optionalKey(Schema.String) };

function listedService(world: World, caller: Identity, name: string, { application }: { readonly application?: string }) {
  const service = visibleService(world, caller, name);
  return application === undefined || service?.row.application === application ? service : undefined;
}

export const applicationRoutes = routeGroup("applications", "The services that blueprints describe.", {
  deploy: route({
    ...write,
    method: "PUT",
    path: "/v1/applications/{name}",
    summary: "Deploy a blueprint",
    description: "`answer` says for each service what is done, and names its deployment.",
    params: byName,
    payload: Schema.Struct(commands.deployFields),
    success: writtenWith(DeployPlan.fields),
    command: (_world, { params, payload }) => commands.DeployApplication.unparsed(params.name, payload),
  }),
  expire: route({
    ...write,
    path: "/v1/applications/{name}/expire",
    summary: "End a preview's lifetime now: remove it, and delete its volumes and its own secrets",
    params: byName,
    command: (_world, { params }) => ExpireApplication.unparsed(params.name, {}),
  }),
  list: route({
    ...read,
    path: "/v1/app-services",
    summary: "The services of all applications, or of one",
    query: ofApplication,
    success: named("ApplicationServices", Schema.Struct({ index: Count, services: Schema.Array(ServiceShown), ...nextPage })),
    list: {
      name: "services",
      tables: [services],
      show: (_rows, id, { caller, query, now }, world) => {
        const service = listedService(world, caller, id, query);
        return service && showService(world, service, now);
      },
    },
  }),
  get: route({
    ...read,
    path: "/v1/app-services/{name}",
    summary: "One service",
    params: byName,
    query: consistency,
    success: ServiceShown,
    read: (world, { params: { name }, caller, now }) => {
      const service = visibleService(world, caller, name);
      return service === undefined ? noService(world, caller, name) : showService(world, service, now);
    },
  }),
  scale: route({
    ...write,
    path: "/v1/app-services/{name}/scale",
    summary: "Set the number of a service's instances",
    params: byName,
    payload: Schema.Struct(commands.scaleFields),
    command: (_world, { params, payload }) => commands.ScaleService.unparsed(params.name, payload),
  }),
  revert: route({
    ...write,
    path: "/v1/app-services/{name}/revert",
    summary: "Deploy an earlier release again",
    success: writtenWith({ deployment: Schema.String, notes: Schema.optionalKey(Schema.Array(Schema.String)) }),
    params: byName,
    payload: Schema.Struct(commands.revertFields),
    command: (_world, { params, payload }) => commands.RevertService.unparsed(params.name, payload),
  }),
  remove: route({
    ...write,
    method: "DELETE",
    path: "/v1/app-services/{name}",
    summary: "Drain a service and remove it; its volumes stay",
    params: byName,
    query: { confirmVolumes: Schema.optionalKey(Schema.String) },
    command: (_world, { params, query }) =>
      commands.RemoveService.unparsed(params.name, { ...consentTo(query.confirmVolumes?.split(",") ?? []) }),
  }),
});

/** The route of a command that steers a deployment and takes only a reason. */
const steeringRoute = (word: string, summary: string, command: { unparsed(id: string, fields: object): Command }) =>
  route({
    ...write,
    path: `/v1/deployments/{id}/${word}`,
    summary,
    params: byId,
    payload: Schema.Struct(steering.reasonField),
    command: (_world, { params, payload }) => command.unparsed(params.id, payload),
  });

/** A member shows them within one turn of its event loop. */
const detailsMax = 50;

function findShown(world: World, caller: Identity, id: string, now: number): DeploymentShown | undefined {
  const service = visibleService(world, caller, serviceOf(id));
  const deployment = world.get(deployments, id);
  return service && deployment && showDeployment(world, service, deployment, now);
}

export const deploymentRoutes = routeGroup("deployments", "Releases on their way, and the last 20 of each service.", {
  list: route({
    ...read,
    path: "/v1/deployments",
    summary: "The deployments of all applications, or of one",
    query: { ...ofApplication, with: Schema.optionalKey(Schema.Literal("changes")) },
    success: named("Deployments", Schema.Struct({ index: Count, deployments: Schema.Array(DeploymentSummary), ...nextPage })),
    list: {
      name: "deployments",
      tables: [deployments],
      show: (rows, id, { caller, query }, world) => {
        const service = listedService(world, caller, serviceOf(id), query);
        const deployment = rows.get(deployments, id);
        if (service === undefined || deployment === undefined) return undefined;
        const changed = query.with === "changes" ? describeChanges(world, deployment, caller) : undefined;
        return { ...summarise(world, service, deployment), ...(changed !== undefined && { changed }) };
      },
    },
  }),
  get: route({
    ...read,
    path: "/v1/deployments/{id}",
    summary: "One deployment with its sides and its timeline",
    params: byId,
    query: consistency,
    success: DeploymentShown,
    read: (world, { params: { id }, caller, now }) => findShown(world, caller, id, now) ?? noDeployment(id),
  }),
  details: route({
    ...read,
    path: "/v1/deployment-details",
    summary: "Several deployments",
    description: `\`ids\` has up to ${detailsMax}, with commas between them. Those that do not exist are left out.`,
    query: { ...consistency, ids: Schema.optionalKey(Schema.String) },
    success: named("DeploymentDetails", Schema.Struct({ deployments: Schema.Array(DeploymentShown) })),
    read: (world, { query, caller, now }) => {
      const ids = query.ids?.split(",") ?? [];
      if (ids.length > detailsMax) return reject("invalid", `ids has more than ${detailsMax} deployments`, "ask in parts");
      return { deployments: ids.flatMap((id) => findShown(world, caller, id, now) ?? []) };
    },
  }),
  traffic: route({
    ...read,
    path: "/v1/deployments/{id}/traffic",
    summary: "Both sides' counts in the current stage, read from the entrances now",
    description: "`judgement` is null while no stage is measured, or no entrance answers.",
    params: byId,
    success: named("DeploymentTraffic", Schema.Struct({ judgement: Schema.NullOr(Judgement) })),
  }),
  promote: route({
    ...write,
    path: "/v1/deployments/{id}/promote",
    summary: "End the current stage or wait",
    params: byId,
    payload: Schema.Struct(steering.promoteFields),
    command: (_world, { params, payload }) => steering.PromoteDeployment.unparsed(params.id, payload),
  }),
  pause: steeringRoute("pause", "Stay at the current split", steering.PauseDeployment),
  resume: steeringRoute("resume", "Go on after a pause, or observe the stage again", steering.ResumeDeployment),
  rollback: route({
    ...write,
    path: "/v1/deployments/{id}/rollback",
    summary: "Return the traffic, then stop the candidate",
    params: byId,
    payload: Schema.Struct(steering.rollBackFields),
    command: (_world, { params, payload }) => steering.RollBackDeployment.unparsed(params.id, payload),
  }),
  complete: steeringRoute("complete", "End the hold, and stop the old instances", steering.CompleteDeployment),
});
