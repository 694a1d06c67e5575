import type { OrderKind } from "@aether/core/internal/delivery/application/events";
import { withConnection } from "../../base/context/connection.ts";
import { typedArgument, type Run } from "../../base/terminal/command.ts";
import { exit, usage } from "../../base/terminal/failure.ts";
import { orderServices } from "../../workloads/workload/service-order.ts";
import { readServices, servicesNamed } from "./targets.ts";

/** `aether app stop|start|restart NAME`. */
export const run: Run = (call, shell) =>
  withConnection(call, shell, async (connection) => {
    const kind = call.command.path[1] as OrderKind;
    const given = call.arg("name").toLowerCase();
    if (given.includes(".")) {
      const typed = typedArgument(call, "name");
      throw usage(`${typed} is no application or service`, `for one instance: ${["aether", "workload", kind, typed].join(" ")}`);
    }
    const services = servicesNamed(await readServices(connection.api), given);
    const [first] = services;
    const isService = first !== undefined && first.application !== given;
    const target = isService
      ? ({ scope: "Service", name: first.name } as const)
      : ({ scope: "Application", name: given } as const);
    await orderServices({ connection, call, shell }, kind, { ...target, services });
    return exit.done;
  });
