/** Generated projects, served by the real Traefik and by the router of the built-in proxy. */
import type { IncomingMessage } from "node:http";
import { defaultDrain, isHttp } from "@aether/core/internal/delivery/routing/plan";
import { wholeWeight } from "@aether/core/internal/delivery/routing/bounds";
import { Router } from "@aether/node/internal/agent/delivery/ingress/builtin/router";
import { buildGates } from "@aether/node/internal/agent/delivery/ingress/gates";
import type { ProxyTable } from "@aether/node/internal/agent/delivery/ingress/ports";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import type { Invocation } from "../../base/terminal/command.ts";
import { importProject } from "./load.ts";
import { projectWith } from "./testing/folder.ts";
import { hasTraefik, servePage, withTraefik, type Reply, type Visit } from "./testing/real-traefik.ts";
import { hosts, servicesMax, traefikProjects, writeLabels, writeProxy, type TraefikProject } from "./testing/traefik-projects.ts";

const seed = Number(process.env["AETHER_SEED"] ?? 1);
const projectCount = 80;
const paths = ["/", "/admin", "/admin/users", "/admin.php", "/api", "/apiv2"];
const visits = [false, true].flatMap((isTls) => hosts.flatMap((host) => paths.map((path) => ({ isTls, host, path }))));

it.skipIf(!hasTraefik)("no route serves a page that Traefik refuses, hides or redirects", { timeout: 600_000 }, async () => {
  const ports = await Promise.all(Array.from({ length: servicesMax }, (_, at) => servePage(`s${at}`)));
  const faults: string[] = [];
  const refusals = new Set<Reply>();
  const servedByTraefik = new Set<string>();
  const servedByBoth = new Set<string>();
  for (const [number, project] of (await fc.sample(traefikProjects, { seed, numRuns: projectCount })).entries()) {
    const labels = writeLabels(project, ports);
    const { askAether, written } = deploy(project, labels);
    await withTraefik(project, labels, async (askTraefik) => {
      for (const visit of visits) {
        const before = await askTraefik(visit);
        const after = askAether(visit);
        if (typeof before === "string") servedByTraefik.add(`${number} ${before}`);
        else refusals.add(before);
        if (typeof after === "string" && after === before) servedByBoth.add(`${number} ${after}`);
        else if (typeof after === "string" && !(await isKnownDifference(visit, before, after, askTraefik)))
          faults.push(`project ${number}, ${JSON.stringify(visit)}: Traefik gives ${before}, Aether ${after}\n${written}`);
      }
    });
  }
  expect(faults.slice(0, 3)).toEqual([]);
  expect([...refusals]).toEqual(expect.arrayContaining([0, 301, 302, 401, 403, 404]));
  expect(servedByBoth.size).toBeGreaterThan(projectCount);
  expect(servedByBoth.size / servedByTraefik.size).toBeGreaterThan(0.4);
});

/** docs/guides/delivery/compose-networks.md names these. None shows a visitor a page that Traefik kept from them. */
async function isKnownDifference(
  visit: Visit,
  before: Reply,
  after: string,
  ask: (visit: Visit) => Promise<Reply>,
): Promise<boolean> {
  // PathPrefix(`/api`) took /apiv2, which now falls to a wider route.
  if (typeof before === "string" && /^\/(?:apiv2|admin\.php)$/.test(visit.path)) return true;
  // The route for PathPrefix(`/admin/`) takes /admin too.
  const isOpen = before === 404 || typeof before === "string";
  if (isOpen && visit.path === "/admin" && (await ask({ ...visit, path: "/admin/" })) === after) return true;
  // A host with a certificate serves its plain routes over HTTPS too.
  if (!visit.isTls) return false;
  const plain = { ...visit, isTls: false };
  const overPlain = await ask(plain);
  return overPlain === after || isKnownDifference(plain, overPlain, after, ask);
}

function deploy(project: TraefikProject, labels: ReturnType<typeof writeLabels>) {
  const addresses = { web: ":80", websecure: ":443", lan: ":81", traefik: ":8080" };
  const { files, ...keys } = writeProxy(project, { addresses, endpoint: "unix:///var/run/docker.sock", folder: "/etc/traefik" });
  const volumes = ["/var/run/docker.sock:/var/run/docker.sock", "./proxy:/etc/traefik"];
  const services = {
    ...Object.fromEntries(Array.from(labels, ([name, own]) => [name, { image: "web", labels: own }])),
    proxy: { image: "traefik:v3", ports: project.ports, volumes, ...keys },
  };
  const all = {
    "compose.yaml": JSON.stringify({ services }).replaceAll("$", "$$$$"),
    ...Object.fromEntries(Object.entries(files).map(([name, text]) => [`proxy/${name}`, text])),
  };
  const { blueprint } = importProject({ args: { file: projectWith(all) }, texts: () => [] } as unknown as Invocation, {});
  const routings = blueprint.services.map(({ name, content: { routes } }) => {
    const sides = [{ name, weight: wholeWeight, instances: [{ id: name, host: "127.0.0.1", port: 9 }] }];
    return [name, { tenant: null, routes, sides, rules: [], sticky: null, drain: defaultDrain, concurrency: 0 }] as const;
  });
  const router = new Router();
  router.apply({
    settings: { httpPort: 80, httpsPort: 443 } as ProxyTable["settings"],
    routings: Object.fromEntries(routings),
    gates: Object.fromEntries(routings.flatMap(([, routing]) => buildGates(routing, () => "unavailable"))),
    certificates: {},
    challenges: {},
  });
  const routes = routings.flatMap(([, routing]) => routing.routes).filter(isHttp);
  const askAether = ({ isTls, host, path }: Visit): Reply => {
    if (isTls && !routes.some((route) => route.host === host && route.tls !== undefined)) return 0;
    const socket = { remoteAddress: "127.0.0.1", ...(isTls && { encrypted: true }) };
    const request = { method: "GET", url: path, headers: { host }, headersDistinct: { host: [host] }, rawHeaders: [], socket };
    const found = router.ofRequest(request as unknown as IncomingMessage);
    if (!("pool" in found)) return found.status;
    return (
      router.traffic(routings.map(([name]) => name)).find(({ series }) => series === found.pool.series)?.routing ?? "unknown"
    );
  };
  return { askAether, written: JSON.stringify(all) };
}
