/** Compose fails at once on a port that is taken. A deployment would wait for a node, and roll back minutes later. */
import type { DeployPlan } from "@aether/core/internal/delivery/application/shapes";
import type { Fit } from "@aether/core/internal/sources/apply/shapes";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";

type Planned = Pick<DeployPlan["services"][number], "name" | "fullName" | "action">;

/** Any other reason, such as a lack of memory, is of a node that may have the port free. */
const lasting = /^(?:port|pool|class|node|labels|duty):/;

export function refuseTakenPorts(waiting: Fit["waiting"], { services }: { readonly services: readonly Planned[] }): void {
  for (const { name, reasons } of waiting) {
    const service = services.find((each) => each.name === name && each.action === "release");
    const taken = reasons.find((reason) => reason.startsWith("port:"));
    if (service === undefined || taken === undefined || !reasons.every((reason) => lasting.test(reason))) continue;
    const message = `no node has the ports of ${service.fullName ?? name} free, so nothing was changed; ${printable(taken)}`;
    throw new Failure(exit.rejected, message, hintFor(taken));
  }
}

function hintFor(reason: string): string {
  if (/\b(?:80|443)\/tcp/.test(reason))
    return [
      "an entrance has ports 80 and 443. Give it others: aether ingress open NODE --http-port 8080 --https-port 8443",
      "or add a node that is no entrance",
      "or remove the project's proxy, and give each service a route: x-aether: {routes: [{host: NAME, tls: acme}]}",
    ].join("\n      ");
  return "stop what has the port, publish another one in ports, or add a node";
}
