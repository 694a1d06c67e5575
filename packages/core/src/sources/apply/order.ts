/** A name is bound when its file is declared. So within one plan, what has a service is declared before what uses it. */
import { isRecord } from "../../kernel/json.ts";
import { joinFullName } from "../../workloads/names/names.ts";
import { roleAddressName } from "../../workloads/spec/roles.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { applicationKind } from "../object/application.ts";
import type { DeclaredObject } from "../object/object.ts";

/** The objects in their order, but each after those whose services it uses. In a circle, the first object comes last. */
export function withProvidersFirst(objects: readonly DeclaredObject[]): readonly DeclaredObject[] {
  const offers = objects.flatMap((object) => providedNames(object).map((name) => ({ name, object })));
  const providers = Map.groupBy(offers, ({ name }) => name);
  const visited = new Set<DeclaredObject>();
  const ordered: DeclaredObject[] = [];
  const visit = (object: DeclaredObject): void => {
    if (visited.has(object)) return;
    visited.add(object);
    const own = providedNames(object);
    for (const name of usedNames(object).filter((used) => !own.includes(used)))
      for (const provider of providers.get(name) ?? []) visit(provider.object);
    ordered.push(object);
  };
  for (const object of objects) visit(object);
  return ordered;
}

/** Of a workload only the roles count: its name is its id, whenever it is declared. */
function providedNames({ kind, name, spec }: DeclaredObject): readonly string[] {
  if (kind === workloads.name) return listRoleAddresses(name, spec);
  if (kind !== applicationKind.kind) return [];
  const names = listAt(spec, "services").flatMap((service) =>
    textsOf([valueAt(service, "name")]).flatMap((own) => [own, ...listRoleAddresses(own, valueAt(service, "content", "spec"))]),
  );
  return [...names, ...names.map((each) => joinFullName(name, each))];
}

function listRoleAddresses(service: string, spec: unknown): readonly string[] {
  const roles = textsOf(listAt(spec, "template", "roles").map((role) => valueAt(role, "name")));
  return roles.map((role) => roleAddressName(service, role));
}

function usedNames({ kind, spec }: DeclaredObject): readonly string[] {
  const ofServices = listAt(spec, "services").map((service) => valueAt(service, "content", "spec"));
  const ofJobs = listAt(spec, "jobs").map((job) => valueAt(job, "spec"));
  const specs = kind === workloads.name ? [spec] : [...ofServices, ...ofJobs];
  return specs.flatMap((each) => textsOf(listAt(each, "template", "uses")));
}

/** The specs are not parsed yet. One that is wrong is refused by its own command. */
const valueAt = (value: unknown, ...path: readonly string[]): unknown =>
  path.reduce((inner, key) => (isRecord(inner) ? inner[key] : undefined), value);

function listAt(value: unknown, ...path: readonly string[]): readonly unknown[] {
  const found = valueAt(value, ...path);
  return Array.isArray(found) ? found : [];
}

const textsOf = (values: readonly unknown[]): readonly string[] => values.filter((each) => typeof each === "string");
