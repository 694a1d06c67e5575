/** From a name on the command line to services and deployments. */
import type { DeploymentShown, DeploymentSummary, ServiceShown } from "@aether/core/internal/delivery/application/shapes";
import { isFinal } from "@aether/core/internal/delivery/deployment/transitions";
import { nearest } from "@aether/core/internal/kernel/nearest";
import { clientOf, type Api } from "../../base/context/api.ts";
import { withConnection } from "../../base/context/connection.ts";
import { allItems, listRoute, type ListQuery } from "../../base/context/list-items.ts";
import { nullIfNotFound } from "../../base/placement/read.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { nameCell, nameInApplication } from "@aether/core/internal/workloads/names/words";

const servicesRoute = listRoute("applications", "list", "services", ({ name }) => name);
const deploymentsRoute = listRoute("deployments", "list", "deployments", ({ id }) => id);
const routingsRoute = listRoute("routings", "list", "routings", ({ service }) => service);

export const readServices = async (api: Api, query: ListQuery = {}): Promise<readonly ServiceShown[]> =>
  (await allItems(api, servicesRoute, query)).items;
export const readRoutings = (api: Api, query: ListQuery = {}) => allItems(api, routingsRoute, query);
export const readService = (api: Api, name: string): Promise<ServiceShown> => clientOf(api).applications.get(name);
export const readDeployment = (api: Api, id: string): Promise<DeploymentShown> => clientOf(api).deployments.get(id);

/** What the route for several deployments takes. */
const detailsMax = 50;

/** In the order of the ids. */
export async function readEachDeployment(api: Api, ids: readonly string[]): Promise<readonly DeploymentShown[]> {
  const shown = new Map<string, DeploymentShown>();
  for (let from = 0; ids.length > 1 && from < ids.length; from += detailsMax) {
    const query = { ids: ids.slice(from, from + detailsMax).join(",") };
    const answer = await clientOf(api).deployments.details({ query }).catch(nullIfNotFound);
    for (const deployment of answer?.deployments ?? []) shown.set(deployment.id, deployment);
  }
  // The answer for a single one says why it is missing. A member that is not upgraded yet has only that route.
  return Promise.all(ids.map(async (id) => shown.get(id) ?? readDeployment(api, id)));
}

/** Of one service, or of all. Oldest first. */
export async function readDeployments(api: Api, service?: string): Promise<readonly DeploymentSummary[]> {
  const { items } = await allItems(api, deploymentsRoute, { prefix: service && `${service}.`, where: { with: "changes" } });
  return items.toSorted((a, b) => a.requestedAt - b.requestedAt || a.release - b.release);
}

/**
 * An application's services, or one service. Without a name: all. `given` has passed base/names/arguments.ts, so it is an application's
 * name, or a service's full name or id. `prefers` decides where an application and a service have the same name.
 */
export function servicesNamed(
  all: readonly ServiceShown[],
  given: string | undefined,
  prefers: "application" | "service" = "application",
): readonly ServiceShown[] {
  if (given === undefined) return all;
  const name = given.toLowerCase();
  const ofApplication = all.filter(({ application }) => application === name);
  // An application's name has not been resolved as a service's. It stands for a service only if no other service could be meant.
  const namesakes = all.filter((each) => nameInApplication(each) === name);
  const isOnlyNamesake = (each: ServiceShown): boolean => namesakes.length === 1 && namesakes.includes(each);
  const isMeant = (each: ServiceShown): boolean => fullNameOfService(each) === name || each.name === name;
  const own = all.filter(ofApplication.length > 0 ? isOnlyNamesake : isMeant);
  const found = (prefers === "application" ? [ofApplication, own] : [own, ofApplication]).find(({ length }) => length > 0);
  if (found !== undefined) return found;
  const meant = nearest(name, namesOf(all));
  const message = `there is no application or service ${printable(given.slice(0, 60))}`;
  throw new Failure(exit.notFound, message, meant === undefined ? "see: aether app list" : `did you mean ${meant}?`, "not_found");
}

/** For a command that takes one service. An application that has only one stands for it. */
export function oneServiceNamed(all: readonly ServiceShown[], name: string): ServiceShown {
  const named = servicesNamed(all, name, "service");
  const [first, other] = named;
  if (first !== undefined && other === undefined) return first;
  throw usage(`${name} has several services`, `name one of ${named.map(nameCell(all, (each) => each.name)).join(", ")}`);
}

/** One service of an application, whatever else has its name. */
export function serviceOf(all: readonly ServiceShown[], application: string, given: string): ServiceShown {
  const own = servicesNamed(all, application);
  const name = given.toLowerCase();
  const found = own.find((each) => [nameInApplication(each), fullNameOfService(each)].includes(name));
  if (found !== undefined) return found;
  const message = `${printable(application)} has no service ${printable(given.slice(0, 60))}`;
  throw new Failure(exit.notFound, message, `it has ${own.map(nameInApplication).join(", ")}`, "not_found");
}

const namesOf = (all: readonly ServiceShown[]): readonly string[] => [
  ...new Set([...all.map(({ application }) => application), ...offeredNames(all)]),
];

/** Every full name, and the names that only one of them has. */
export function offeredNames(all: readonly { readonly name: string; readonly fullName?: string }[]): readonly string[] {
  const single = [...Map.groupBy(all, nameInApplication)].flatMap(([name, same]) => (same.length === 1 ? name : []));
  // A workload outside an application has no other name.
  return [...new Set([...single, ...all.map(({ name, fullName = name }) => fullName)])];
}

export const fullNameOfService = ({ application, name, fullName }: ServiceShown): string => fullName ?? `${application}/${name}`;

export const completedNames = (call: Invocation, shell: Shell, timeoutMs: number): Promise<readonly string[]> =>
  withConnection(call, shell, async ({ api }) => namesOf(await readServices(api, { stale: true, timeoutMs })));

/** The named deployment; else those under way; else those that were requested last. */
export async function deploymentsNamed(api: Api, name: string | undefined): Promise<readonly DeploymentSummary[]> {
  if (name !== undefined && /^[a-z][a-z0-9-]{0,31}\.\d{1,6}$/.test(name)) return [await readDeployment(api, name)];
  const newest = servicesNamed(await readServices(api), name).flatMap(({ deployment }) => deployment ?? []);
  if (newest.length === 0) throw new Failure(exit.notFound, "there is no deployment", "see: aether deploy --help");
  const open = newest.filter(({ state }) => !isFinal(state));
  const last = Math.max(...newest.map(({ requestedAt }) => requestedAt));
  return open.length > 0 ? open : newest.filter(({ requestedAt }) => requestedAt === last);
}

/** A command that changes something never guesses between applications. */
export function ofOneApplication<T extends { readonly application: string }>(
  things: readonly T[],
  call: Invocation,
): readonly T[] {
  const names = [...new Set(things.map(({ application }) => application))];
  if (names.length <= 1) return things;
  throw usage(
    `this could mean several applications: ${names.join(", ")}`,
    `name one: aether ${call.command.path.join(" ")} ${names[0]}`,
  );
}
