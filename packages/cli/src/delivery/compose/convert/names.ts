/** Compose finds a service by several names, and allows more characters in them. `key` is a service's name in the Compose file. */
import { toName } from "../../../workloads/import/workload-file.ts";
import type { Project } from "../read/project.ts";
import { child, entriesOf, textAt, textsOf } from "../read/tree.ts";

/** Its name in the cluster. */
export const serviceName = ({ services }: Project, key: string): string =>
  textAt(child(services.get(key), "x-aether"), "name") ?? toName(key, "service");

/** All by which another service may look for it. The alias of one service's link holds for all. */
export function hostNamesOf({ services }: Project, key: string): readonly string[] {
  const service = services.get(key);
  const links = [...services.values()].flatMap((other) => textsOf(child(other, "links")).map((link) => link.split(":")));
  const others = [
    ...["container_name", "hostname"].flatMap((field) => textAt(service, field) ?? []),
    ...[...entriesOf(child(service, "networks")).values()].flatMap((network) => textsOf(child(network, "aliases"))),
    ...links.flatMap(([linked, alias]) => (linked === key ? (alias ?? []) : [])),
  ];
  return [...new Set([key, ...others.filter((name) => !services.has(name) && name !== "localhost")])];
}

/** For a service that uses those of `used`. If several have one alias, that of its own link wins. */
export function hostAliasesFor(project: Project, key: string, used: readonly string[]): Record<string, string> {
  const links = textsOf(child(project.services.get(key), "links")).map((link) => link.split(":"));
  const pairs = [
    ...used.flatMap((other) => hostNamesOf(project, other).map((alias) => [other, alias])),
    ...links.filter(([other = ""]) => used.includes(other)),
  ].map(([other = "", alias = other]) => [alias, serviceName(project, other)] as const);
  return Object.fromEntries(pairs.filter(([alias, name]) => alias !== name));
}
