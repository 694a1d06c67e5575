import type { OrderKind } from "@aether/core/internal/delivery/application/events";
import type { ServiceShown } from "@aether/core/internal/delivery/application/shapes";
import { readTarget, splitTarget } from "../exec/instances.ts";
import { clientOf, once, type Api, type Written } from "../../base/context/api.ts";
import type { Connection } from "../../base/context/connection.ts";
import { orNull, readWorkload } from "../../base/placement/read.ts";
import { typedArgument, type Invocation, type Run } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import { followStart, followStop } from "./follow.ts";
import { withWorkloads } from "./with-workloads.ts";
import { orderInstance } from "./instance-order.ts";
import { orderServices } from "./service-order.ts";

type Verb = "stop" | "start" | "restart" | "recover" | "remove";

/** `aether workload stop|start|restart|recover NAME`. The first three also take a service, or one instance. */
export const run: Run = (call, shell) => {
  const change = async (connection: Connection): Promise<number> => {
    const { api } = connection;
    const given = call.arg("workload");
    const verb = call.command.path[1] as Verb;
    const ordering = { connection, call, shell };
    if (verb === "stop" || verb === "start" || verb === "restart") {
      if (given.includes("."))
        return await orderInstance(ordering, verb, given, typedArgument(call, "workload")).then(() => exit.done);
      refuseEmptyWhole(call);
      const service = await findService(api, given, verb);
      if (service !== undefined)
        return await orderServices(ordering, verb, { scope: "Service", name: service.name, services: [service] }).then(
          () => exit.done,
        );
    }
    const name = verb === "restart" ? (await readTarget(api, given, shell)).name : given;
    const written = await askWorkload(api, name, verb);
    if (verb === "start" || verb === "restart") await followStart(connection, name, written, call, shell);
    else {
      if (verb === "stop" && !call.switched("detach")) await followStop({ api, name, call, shell });
      const workload = await readWorkload(api, name);
      const next = workload.state === "stopped" ? `; next: aether workload start ${workload.fullName ?? name}` : "";
      printResult(call, shell, workload, `${name} is ${workload.state}${next}`);
    }
    return exit.done;
  };
  // Only the name before the dot can be misspelt. The cluster's refusal of a missing instance has its own hint.
  return withWorkloads(call, shell, change, splitTarget(call.arg("workload")).name);
};

function refuseEmptyWhole(call: Invocation): void {
  if (call.command.path[1] === "stop" || !call.switched("empty")) return;
  throw usage("--empty is for one instance", `name one: aether workload start ${typedArgument(call, "workload")}.0 --empty`);
}

/** The service that the name stands for, or whose release it is. A restart goes to the release itself. */
async function findService(api: Api, name: string, verb: OrderKind): Promise<ServiceShown | undefined> {
  const workload = await orNull(readWorkload(api, name));
  // An old release must not stop the one that serves now.
  const isRelease = workload?.application !== undefined && workload.state !== "removed";
  const id = isRelease ? workload.spec.service : name;
  if (id === undefined || (workload !== null && workload.spec.service === undefined)) return undefined;
  const { applications } = clientOf(api);
  const service = await orNull(applications.get(id));
  if (service !== null || workload !== null) return verb === "restart" ? undefined : (service ?? undefined);
  const listed = await orNull(applications.list({ query: { application: name } }));
  if (listed?.services.some(({ application }) => application === name) !== true) return undefined;
  throw new Failure(exit.notFound, `${name} is an application`, `use: ${["aether", "app", verb, name].join(" ")}`);
}

export const askWorkload = (api: Api, name: string, verb: Verb, body: object = {}): Promise<Written> =>
  verb === "remove" ? clientOf(api).workloads.remove(name, once({ body })) : clientOf(api).workloads[verb](name, once());
