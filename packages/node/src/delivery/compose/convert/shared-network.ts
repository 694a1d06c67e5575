/** `network_mode: service:NAME`. The named service is the *owner* of the network, and has all its ports. */
import type { Project } from "../read/project.ts";
import { itemsOf, textAt, type Node } from "../read/tree.ts";
import type { Conversion, Take } from "./conversion.ts";

/** The owner's name in the Compose file. `container:NAME` counts if that is the `container_name` of a service. */
export function findNetworkOwner({ services }: Project, service: Node | undefined): string | undefined {
  const [kind, name] = textAt(service, "network_mode")?.split(":") ?? [];
  if (kind === "service") return name;
  if (kind !== "container" || name === undefined) return undefined;
  return [...services].find(([, other]) => textAt(other, "container_name") === name)?.[0];
}

export const isNetworkOwner = (project: Project, key: string): boolean =>
  [...project.services.values()].some((other) => findNetworkOwner(project, other) === key);

/** Docker refuses published ports here too. `expose` says nothing, since the owner is reached at every port. */
export function refuseOwnPorts(c: Conversion, take: Take, owner: string): void {
  take("expose");
  const [port] = itemsOf(take("ports"));
  if (port !== undefined)
    c.note("refused", port.place, `${port.place.key} cannot be carried over`, `publish it in ${owner}, whose network it has`);
  const labels = take("labels");
  if (labels !== undefined)
    c.note(
      "changed",
      labels.place,
      `${labels.place.key} is left out`,
      `for a route, move the labels of Traefik or Caddy to ${owner}`,
    );
}
