/** Compose finds a service by several names, and allows more characters in them. `key` is a service's name in the Compose file. */
import { toName } from "@aether/core/internal/workloads/names/to-name";
import type { Project } from "../read/project.ts";
import { child, entriesOf, textAt, textsOf } from "../read/tree.ts";
import { mentionsHost } from "./mentions.ts";

/** Its name in the cluster. */
export const serviceName = ({ services }: Project, key: string): string =>
  textAt(child(services.get(key), "x-aether"), "name") ?? toName(key, "service");

/** The names that the service gives itself, with its key. */
export function ownNamesOf({ services }: Project, key: string): readonly string[] {
  const service = services.get(key);
  const others = [
    ...["container_name", "hostname"].flatMap((field) => textAt(service, field) ?? []),
    ...[...entriesOf(child(service, "networks")).values()].flatMap((network) => textsOf(child(network, "aliases"))),
  ];
  return [...new Set([key, ...others.filter((name) => !services.has(name) && name !== "localhost")])];
}

/** All by which another service may look for it. The alias of one service's link holds for all that mention it. */
export function hostNamesOf(project: Project, key: string): readonly string[] {
  const links = [...project.services.values()].flatMap((other) => textsOf(child(other, "links")).map((link) => link.split(":")));
  const linked = links.flatMap(([other, alias]) => (other === key ? (alias ?? []) : []));
  return [
    ...new Set([...ownNamesOf(project, key), ...linked.filter((name) => !project.services.has(name) && name !== "localhost")]),
  ];
}

/**
 * For a service that uses those of `used`: the aliases of its links, and those that it mentions. They win over a peer that has the same alias
 * on another network. Any other alias is left to the group, so that a new one restarts nobody else.
 */
export function hostAliasesFor(project: Project, key: string, used: readonly string[], mentions: string): Record<string, string> {
  const links = textsOf(child(project.services.get(key), "links")).map((link) => link.split(":"));
  const pairs = [
    ...used.flatMap((other) =>
      hostNamesOf(project, other).flatMap((alias) => (mentionsHost(alias, mentions) ? [[other, alias]] : [])),
    ),
    ...links.filter(([other = ""]) => used.includes(other)),
  ].map(([other = "", alias = other]) => [alias, serviceName(project, other)] as const);
  return Object.fromEntries(pairs.filter(([alias, name]) => alias !== name));
}
