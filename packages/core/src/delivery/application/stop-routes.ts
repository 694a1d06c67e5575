/** The routes that stop, start and restart an application, a service or one instance. */
import * as Schema from "effect/Schema";
import type { Command } from "../../kernel/command.ts";
import { writtenWith } from "../../kernel/route-shapes.ts";
import { route, routeGroup } from "../../kernel/route.ts";
import * as commands from "./commands.ts";

const warnings = Schema.Array(Schema.String);
const write = { method: "POST", roles: ["operator"], tenants: "own", params: { name: Schema.String } } as const;

const order = (path: `/${string}`, summary: string, command: { unparsed(id: string, fields: object): Command }) =>
  route({
    ...write,
    path,
    summary,
    success: writtenWith({ warnings }),
    command: (_world, { params }) => command.unparsed(params.name, {}),
  });

export const stopRoutes = routeGroup("stops", "Stopping, starting and restarting applications, services and instances.", {
  stopApplication: order("/v1/applications/{name}/stop", "Stop an application, users first", commands.StopApplication),
  startApplication: order("/v1/applications/{name}/start", "Start an application, users last", commands.StartApplication),
  restartApplication: order("/v1/applications/{name}/restart", "Restart an application, users last", commands.RestartApplication),
  stopService: order("/v1/app-services/{name}/stop", "Drain a service and stop it", commands.StopService),
  startService: order("/v1/app-services/{name}/start", "Start all instances of a service", commands.StartService),
  restartService: order("/v1/app-services/{name}/restart", "Restart a service's instances in turn", commands.RestartService),
  stopInstance: order(
    "/v1/workload-instances/{name}/stop",
    "Drain one instance, such as web.2, and stop it",
    commands.StopWorkloadInstance,
  ),
  restartInstance: order(
    "/v1/workload-instances/{name}/restart",
    "Drain one instance and restart it",
    commands.RestartWorkloadInstance,
  ),
  startInstance: route({
    ...write,
    path: "/v1/workload-instances/{name}/start",
    summary: "Start one instance; with `empty`, on empty volumes",
    description:
      "`empty` also restarts an instance that runs. It needs `confirmVolumes`, and `answer.jobs` has a job for each volume.",
    payload: Schema.Struct(commands.startInstanceFields),
    success: writtenWith({ warnings, jobs: Schema.optionalKey(Schema.Array(Schema.String)) }),
    command: (_world, { params, payload }) => commands.StartWorkloadInstance.unparsed(params.name, payload),
  }),
});
