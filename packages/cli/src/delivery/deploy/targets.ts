/** From a name on the command line to services and deployments. */
import type { DeploymentShown, DeploymentSummary, ServiceShown } from "@aether/core/internal/delivery/application/shapes";
import { isFinal } from "@aether/core/internal/delivery/deployment/transitions";
import { nearest } from "@aether/core/internal/kernel/nearest";
import { clientOf, type Api } from "../../base/context/api.ts";
import type { Connection } from "../../base/context/connection.ts";
import { allItems, listRoute, type ListQuery } from "../../base/context/list-items.ts";
import { withFeature } from "../../base/context/with-feature.ts";
import type { Invocation } from "../../base/terminal/command.ts";
import { exit, Failure, usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { Shell } from "../../base/terminal/shell.ts";

const servicesRoute = listRoute("applications", "list", "services", ({ name }) => name);
const deploymentsRoute = listRoute("deployments", "list", "deployments", ({ id }) => id);

export const withApplications = <A>(call: Invocation, shell: Shell, use: (connection: Connection) => Promise<A>): Promise<A> =>
  withFeature("applications", call, shell, use, 4);

export const readServices = async (api: Api, query: ListQuery = {}): Promise<readonly ServiceShown[]> =>
  (await allItems(api, servicesRoute, query)).items;
export const readService = (api: Api, name: string): Promise<ServiceShown> => clientOf(api).applications.get(name);
export const readDeployment = (api: Api, id: string): Promise<DeploymentShown> => clientOf(api).deployments.get(id);

/** Of one service, or of all. Oldest first. */
export async function readDeployments(api: Api, service?: string): Promise<readonly DeploymentSummary[]> {
  const { items } = await allItems(api, deploymentsRoute, { prefix: service && `${service}.` });
  return items.toSorted((a, b) => a.requestedAt - b.requestedAt || a.release - b.release);
}

/** An application's services, or one service. Without a name: all. `prefers` decides where both have the name. */
export function servicesNamed(
  all: readonly ServiceShown[],
  given: string | undefined,
  prefers: "application" | "service" = "application",
): readonly ServiceShown[] {
  if (given === undefined) return all;
  const name = given.toLowerCase();
  const ofApplication = all.filter(({ application }) => application === name);
  const own = all.filter((each) => each.name === name);
  const found = (prefers === "application" ? [ofApplication, own] : [own, ofApplication]).find(({ length }) => length > 0);
  if (found !== undefined) return found;
  const meant = nearest(name, namesOf(all));
  const message = `there is no application or service ${printable(given.slice(0, 60))}`;
  throw new Failure(exit.notFound, message, meant === undefined ? "see: aether app list" : `did you mean ${meant}?`, "not_found");
}

/** One service of an application, whatever else has its name. */
export function serviceOf(all: readonly ServiceShown[], application: string, given: string): ServiceShown {
  const own = servicesNamed(all, application);
  const found = own.find(({ name }) => name === given.toLowerCase());
  if (found !== undefined) return found;
  const message = `${printable(application)} has no service ${printable(given.slice(0, 60))}`;
  throw new Failure(exit.notFound, message, `it has ${own.map(({ name }) => name).join(", ")}`, "not_found");
}

const namesOf = (all: readonly ServiceShown[]): readonly string[] => [
  ...new Set(all.flatMap(({ application, name }) => [application, name])),
];

export const completedNames = (call: Invocation, shell: Shell, timeoutMs: number): Promise<readonly string[]> =>
  withApplications(call, shell, async ({ api }) => namesOf(await readServices(api, { stale: true, timeoutMs })));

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
