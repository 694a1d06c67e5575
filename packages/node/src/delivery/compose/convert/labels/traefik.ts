/** The labels of Traefik 2 and 3: https://doc.traefik.io/traefik/reference/routing-configuration/other-providers/docker/ */
import type { LabelledRoute, Labels, Reading } from "./labelled-route.ts";
import { parseRule } from "./traefik-rule.ts";

/** A route does without these, and opens nothing by that. */
const dispensable = new Set(["headers", "compress", "buffering", "retry"]);
/** An entry point with another name, such as `internal`, is often not meant for everybody. */
const publicEntryPoint = /^(?:[\w-]+[_-])?(?:web|http|https|web-?secure|secure)$/i;

/** `all`: the labels of the whole project, since any service may define a middleware. Traefik ignores the case of labels. */
export function readTraefikLabels(own: Labels, all: Labels): Reading {
  const labels = inLowerCase(own);
  if (labels.get("traefik.enable")?.toLowerCase() === "false") return { routes: [] };
  const routers = [...labels.keys()].flatMap((key) => /^(traefik\.http\.routers\.[^.]+)\.rule$/.exec(key)?.[1] ?? []);
  const routes: LabelledRoute[] = [];
  for (const router of routers) {
    const read = readRouter(router, labels, inLowerCase(all));
    if ("obstacle" in read) return read;
    routes.push(...read.routes);
  }
  return { routes };
}

const inLowerCase = (labels: Labels): Labels => new Map([...labels].map(([key, value]) => [key.toLowerCase(), value]));
const listIn = (text = ""): readonly string[] => text.split(",").flatMap((each) => each.trim() || []);
const withoutProvider = (name: string): string => name.toLowerCase().replace(/@(?:docker|swarm)$/, "");

function readRouter(router: string, labels: Labels, all: Labels): Reading {
  const matches = parseRule(labels.get(`${router}.rule`) ?? "");
  if (matches === undefined) return { obstacle: `${router}.rule` };
  const entryPoints = listIn(labels.get(`${router}.entrypoints`));
  if (entryPoints.length > 0 && !entryPoints.some((name) => publicEntryPoint.test(name)))
    return { obstacle: `${router}.entrypoints` };
  // The options may ask for a client's certificate.
  if (labels.has(`${router}.tls.options`)) return { obstacle: `${router}.tls.options` };
  const middlewares = readMiddlewares(listIn(labels.get(`${router}.middlewares`)).map(withoutProvider), all);
  const paths = matches.map(({ path = "/" }) => withoutLastSlash(path));
  if (middlewares === undefined || middlewares.stripped.some((prefix) => !paths.includes(prefix)))
    return { obstacle: `${router}.middlewares` };
  // Such a router only sends its visitors to the one with TLS.
  if (middlewares.redirects && !entryPoints.some(isSecure) && !hasTlsLabel(router, labels)) return { routes: [] };
  const service = findService(router, labels);
  if (service === undefined) return { obstacle: `${router}.service` };
  const hasTls = hasTlsLabel(router, labels) || entryPoints.some(isSecure);
  const shared = {
    hasTls,
    hasPlain: !hasTls,
    port: Number(labels.get(`${service}.port`)) || undefined,
    isHttpsPort: labels.get(`${service}.scheme`) === "https",
    ...(middlewares.allow && { allow: middlewares.allow }),
  };
  const routes = matches.map(({ host }, at): LabelledRoute => {
    const path = paths[at] ?? "/";
    return { ...shared, host, path, stripsPrefix: middlewares.stripped.includes(path) };
  });
  return { routes };
}

const withoutLastSlash = (path: string): string => path.replace(/(?<=.)\/$/, "");
const isSecure = (entryPoint: string): boolean => /secure|https/i.test(entryPoint);
const hasTlsLabel = (router: string, labels: Labels): boolean =>
  labels.get(`${router}.tls`)?.toLowerCase() === "true" || [...labels.keys()].some((key) => key.startsWith(`${router}.tls.`));

/** The prefix of the labels with the port. Undefined: the router leads to something else than this container. */
function findService(router: string, labels: Labels): string | undefined {
  const own = [...labels.keys()].flatMap((key) => /^traefik\.http\.services\.([^.]+)\./.exec(key)?.[1] ?? []);
  const named = labels.get(`${router}.service`);
  if (named !== undefined && !own.includes(withoutProvider(named))) return undefined;
  return `traefik.http.services.${withoutProvider(named ?? own[0] ?? "")}.loadbalancer.server`;
}

/** Undefined if one of them is defined elsewhere, or does what a route cannot, such as asking for a login. */
function readMiddlewares(names: readonly string[], all: Labels) {
  const stripped: string[] = [];
  let allow: readonly string[] | undefined;
  let redirects = false;
  for (const name of names) {
    const prefix = `traefik.http.middlewares.${name}.`;
    const settings = [...all].flatMap(([key, value]) =>
      key.startsWith(prefix) ? [[key.slice(prefix.length), value] as const] : [],
    );
    if (settings.length === 0) return undefined;
    for (const [setting, value] of settings) {
      const [kind = ""] = setting.split(".");
      if (kind === "redirectscheme") redirects = true;
      else if (setting === "stripprefix.prefixes") stripped.push(...listIn(value).map(withoutLastSlash));
      else if (/^ip(?:allow|white)list\.sourcerange$/.test(setting) && allow === undefined) allow = listIn(value);
      else if (!dispensable.has(kind)) return undefined;
    }
  }
  return { stripped, allow, redirects };
}
