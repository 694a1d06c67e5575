/**
 * A file writes names, and a stored template holds the ids that they were bound to (docs/internals/delivery.md). Where the two
 * differ, the template's `bindings` say what was written. Agents load this file, so it imports no Schema.
 */
import { serviceOfUsed } from "./roles.ts";
import type { Template } from "./spec.ts";

export type NameBinding = NonNullable<Template["bindings"]>[number];

/** `uses` also stands for `wait_for`, `network_of` and `host_aliases`, whose names mean the same. */
export type BoundKey = NameBinding["key"];

/** The services that it waits for and does not use, so that no way to them is opened. */
export const listOnlyAwaited = ({ uses = [], waitFor = [] }: Template): readonly string[] =>
  waitFor.filter((name) => !uses.includes(name));

/** The services that it uses, as a whole or by a role. */
export const listUsedServices = ({ uses = [] }: Template): readonly string[] => [...new Set(uses.map(serviceOfUsed))];

const listNeededAddresses = (template: Template): readonly string[] => [...(template.uses ?? []), ...listOnlyAwaited(template)];

/** The services that it uses or waits for. */
export const listNeededServices = (template: Template): readonly string[] => listNeededAddresses(template).map(serviceOfUsed);

/** Every name of the template that can be bound. `from` counts without its slot. */
export function listNames(template: Template): readonly { key: BoundKey; name: string }[] {
  const { volumes, container } = template;
  const sources = new Set(volumes.flatMap(({ from }) => from?.split(".", 1) ?? []));
  const services = [...listNeededAddresses(template)];
  if (container?.networkOf !== undefined && !services.includes(container.networkOf)) services.push(container.networkOf);
  return [
    ...services.map((name) => ({ key: "uses", name }) as const),
    ...Array.from(sources, (name) => ({ key: "from", name }) as const),
    ...(container?.peerGroup === undefined ? [] : [{ key: "peer_group", name: container.peerGroup } as const]),
  ];
}

/** The template with ids in place of these names. Without bindings it stays as it is, so that its instances are not replaced. */
export function withBindings(written: Template, bindings: readonly NameBinding[]): Template {
  if (bindings.length === 0) return written;
  const idOf = (key: BoundKey, name: string) => bindings.find((each) => each.key === key && each.written === name)?.id ?? name;
  return { ...replaceNames(written, idOf), bindings };
}

/** The template as its file wrote it. */
export function asWritten(template: Template): Template {
  const { bindings, ...rest } = template;
  return bindings === undefined ? template : replaceNames(rest, (key, id) => writtenName(template, key, id));
}

export const writtenName = ({ bindings = [] }: Template, key: BoundKey, id: string): string =>
  bindings.find((each) => each.key === key && each.id === id)?.written ?? id;

/** What the workload calls a service of its `uses`, in /etc/hosts and in variables. A slash fits neither, so `shop/db` is `shop-db`. */
export const seenName = (template: Template, id: string): string => writtenName(template, "uses", id).replace("/", "-");

/** The service of `uses` that `${services:NAME}` means. A name of `uses` wins over a host alias, as it did before aliases counted. */
export function referencedService(template: Template, name: string): string | undefined {
  const { uses = [], hostAliases = {} } = template;
  const used = uses.find((id) => [writtenName(template, "uses", id), seenName(template, id)].includes(name));
  return used ?? (Object.hasOwn(hostAliases, name) ? hostAliases[name] : undefined);
}

function replaceNames(template: Template, replace: (key: BoundKey, name: string) => string): Template {
  const { uses, waitFor, hostAliases, volumes, container } = template;
  const replaceService = (name: string): string => replace("uses", name);
  const aliases = Object.entries(hostAliases ?? {}).map(([alias, name]) => [alias, replaceService(name)] as const);
  return {
    ...template,
    volumes: volumes.map((entry) =>
      entry.from === undefined ? entry : { ...entry, from: entry.from.replace(/^[^.]+/, (name) => replace("from", name)) },
    ),
    ...(container && {
      container: {
        ...container,
        ...(container.peerGroup !== undefined && { peerGroup: replace("peer_group", container.peerGroup) }),
        ...(container.networkOf !== undefined && { networkOf: replaceService(container.networkOf) }),
      },
    }),
    ...(uses && { uses: uses.map(replaceService) }),
    ...(waitFor && { waitFor: waitFor.map(replaceService) }),
    ...(hostAliases && { hostAliases: Object.fromEntries(aliases) }),
  };
}
