/** Waits until the entrances serve the routes of services that have no deployment to follow. A new password protects nothing before that. */
import { setTimeout as sleep } from "node:timers/promises";
import type { DeployPlan, ServiceShown } from "@aether/core/internal/delivery/application/shapes";
import { isForward } from "@aether/core/internal/delivery/deployment/state";
import { serviceOf } from "@aether/core/internal/delivery/release/release";
import { isGuarded, passwordPathsOf } from "@aether/core/internal/delivery/routing/guards";
import { describeRouteLag } from "@aether/core/internal/delivery/routing/route-lag";
import { clientOf, type Api } from "../../base/context/api.ts";
import { isOutage } from "../../base/context/https-api.ts";
import { nullIfNotFound, orNull } from "../../base/placement/read.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { waitFor, type Probed } from "../../base/terminal/wait.ts";
import type { Following } from "./follow.ts";
import { readRoutings, readService, readServices } from "./targets.ts";
import { readOutages } from "../../base/placement/await-serving.ts";
import { printable } from "../../base/terminal/printable.ts";

/** Longer than a silent entrance takes to count as lost. */
const usualMs = 90_000;
/** The wait for unchanged public routes, which covers the usual lag after a change of instances. */
const unchangedMs = 2_000;
const passwordsMs = 1_500;

type ServiceTest = (service: ServiceShown) => boolean;

export async function followUndeployedRoutes(following: Following, plan: Pick<DeployPlan, "services">): Promise<void> {
  const undeployed = plan.services.filter(({ deployment }) => deployment === null);
  if (undeployed.length === 0) return;
  const changesOf = new Map(undeployed.map(({ name, changes }) => [name, changes]));
  await followRoutes(
    following,
    ({ name }) => changesOf.has(name),
    ({ name }) => changesOf.get(name)?.includes("routes") === true,
  );
}

/**
 * A service whose routes this command has not changed gets only a warning, so that scripts work during an entrance's outage. A service with
 * a password or an allow list is no such case: an earlier command may have timed out on them, and its repetition must not report success.
 */
export async function followRoutes(
  { connection: { api }, call, shell }: Following,
  isMeant: ServiceTest,
  hasChangedRoutes: ServiceTest = () => true,
): Promise<void> {
  if (call.switched("detach")) return;
  const timedOut = (seen: string): Failure =>
    new Failure(
      exit.notReady,
      `the change is stored, but visitors may still get the earlier routes: ${seen}`,
      "see: aether ingress route list; aether ingress list",
    );
  const withinMs = call.duration("timeout") ?? usualMs;
  const warnAt = performance.now() + Math.min(unchangedMs, withinMs);
  let listed: Awaited<ReturnType<typeof listLagging>> | undefined;
  /** Ready with the entrances that are lost: the cluster waits for none of these, and cannot know what they serve. */
  const probe = async (): Promise<Probed<readonly string[]>> => {
    listed ??= await listLagging(api, isMeant);
    for (const service of listed.lagging) {
      const lag = await readLag(api, service.name);
      const mustWait = hasChangedRoutes(service) || service.routes.some(isGuarded) || performance.now() < warnAt;
      if (lag !== undefined && mustWait) return { waiting: lag };
      if (lag !== undefined) shell.err(`warning: ${lag}; see: aether ingress list\n`);
      listed.lagging = listed.lagging.slice(1);
    }
    return { ready: listed.hasRoutes ? await listLostEntrances(api) : [] };
  };
  const lost = await waitFor({ what: "the entrances serve the routes", withinMs, everyMs: 250, timedOut }, () =>
    probe().catch((error: unknown) => {
      if (!isOutage(error)) throw error;
      return { waiting: error.message };
    }),
  );
  warnOfLostEntrances(shell, lost);
}

/**
 * Call it after following `deployments`, which may have brought a password or an allow list. A deployment waits for no lost entrance, and
 * may rest at a gate before it has waited for any. A failed read must not change the command's outcome.
 */
export async function warnOfUnconfirmedProtection(
  { connection: { api }, call, shell }: Following,
  deployments: readonly string[],
): Promise<void> {
  if (deployments.length === 0 || call.switched("detach")) return;
  const services = deployments.map(serviceOf);
  const readGuarded = async () => {
    const routings = (await orNull(readRoutings(api)))?.items ?? [];
    return routings.filter(({ service, routes }) => services.includes(service) && routes.some(isGuarded));
  };
  let guarded = await readGuarded();
  if (guarded.length === 0) return;
  if (guarded.some(({ behind }) => behind.length > 0)) {
    await sleep(unchangedMs);
    guarded = await readGuarded();
  }
  warnOfLostEntrances(
    shell,
    (await orNull(listLostEntrances(api))) ?? [],
    guarded.map(({ service }) => service),
  );
  for (const { service, behind } of guarded)
    for (const node of behind)
      shell.err(`warning: the entrance ${node} has not confirmed the change. It ${describeRisk([service])}\n`);
}

export function warnOfLostEntrances(shell: Following["shell"], lost: readonly string[], services: readonly string[] = []): void {
  for (const node of lost) shell.err(`warning: the entrance ${node} is lost. If it still runs, it ${describeRisk(services)}\n`);
}

function describeRisk(services: readonly string[]): string {
  const routes = services.length === 0 ? "earlier routes" : `earlier routes of ${services.join(", ")}`;
  return `may serve ${routes}, without a new password, allow list or maintenance; see: aether ingress list`;
}

/** No routing counts these as behind, though they may still serve. */
export async function listLostEntrances(api: Api): Promise<readonly string[]> {
  const { entrances } = await clientOf(api).entrances.list();
  return entrances.flatMap(({ node, state }) => (state === "lost" ? node : []));
}

/**
 * Only the entrances read a route's passwords, and they do so after they have confirmed the route. So this waits a moment for their
 * reports. A secret may be set after the deployment, but one that is set and closes its route is a failure.
 */
export async function checkRoutePasswords({ connection: { api }, call, shell }: Following, isMeant: ServiceTest): Promise<void> {
  if (call.switched("detach")) return;
  const all = (await orNull(readServices(api))) ?? [];
  const guarded = all.filter((service) => isMeant(service) && passwordPathsOf(service).length > 0);
  if (guarded.length === 0) return;
  await sleep(passwordsMs);
  for (const { id, rule, why, command } of (await orNull(readOutages(api))) ?? []) {
    const service = guarded.find(({ name }) => name === id);
    if (rule !== "route-closed" || service === undefined) continue;
    const remedy = `give it lines USER:PASSWORD, or those of htpasswd -nB USER: ${printable(command)}`;
    if (await areSet(api, passwordPathsOf(service))) throw new Failure(exit.failed, printable(why), remedy);
    shell.err(`warning: ${printable(why)}; ${remedy}\n`);
  }
}

async function areSet(api: Api, paths: readonly string[]): Promise<boolean> {
  const secrets = await Promise.all(paths.map((path) => orNull(clientOf(api).secrets.get(path))));
  return secrets.every((secret) => secret?.state === "ready");
}

async function listLagging(api: Api, isMeant: ServiceTest): Promise<{ lagging: ServiceShown[]; hasRoutes: boolean }> {
  const services = (await readServices(api)).filter(isMeant).filter(isAtRest);
  const routings = new Map((await readRoutings(api)).items.map((routing) => [routing.service, routing]));
  return {
    lagging: services.filter(({ name, routes }) => describeRouteLag(name, routes, routings.get(name)) !== undefined),
    hasRoutes: services.some(({ routes }) => routes.length > 0),
  };
}

/** The service is read again, because another command may have changed it since. */
async function readLag(api: Api, name: string): Promise<string | undefined> {
  const service = await readService(api, name).catch(nullIfNotFound);
  if (service === null || !isAtRest(service)) return undefined;
  const [routing] = (await readRoutings(api, { prefix: name, limit: 1 })).items;
  return describeRouteLag(service.fullName ?? name, service.routes, routing?.service === name ? routing : undefined);
}

/** A deployment waits for the entrances itself. */
const isAtRest: ServiceTest = ({ state, deployment }) =>
  state !== "removing" && (deployment === null || !isForward(deployment.state));
