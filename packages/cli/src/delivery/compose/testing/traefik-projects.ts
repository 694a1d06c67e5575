/** Generated settings of Traefik and labels of services, most of them ordinary, and how a project writes them down. */
import * as fc from "fast-check";
import { stringify as toToml } from "smol-toml";
import { stringify as toYaml } from "yaml";

type Tree = { readonly [key: string]: unknown };
type Texts = Readonly<Record<string, string>>;

/** What differs between a container and a process of the test. */
export interface Surroundings {
  readonly addresses: Readonly<Record<EntryPointName, string>>;
  readonly endpoint: string;
  /** Where Traefik finds the project's folder `proxy`. */
  readonly folder: string;
}

export type EntryPointName = "web" | "websecure" | "lan" | "traefik";
export type TraefikProject = typeof traefikProjects extends fc.Arbitrary<infer Value> ? Value : never;

export const hosts = ["a", "b", "c", "d", "e", "f", "g", "h"].map((name) => `${name}.example.com`);
export const servicesMax = 8;

/** The first value in `share` of 10 cases, and else any other. */
const mostly = <T>(share: number, usual: T, ...others: T[]): fc.Arbitrary<T> =>
  fc.oneof({ weight: share, arbitrary: fc.constant(usual) }, { weight: 10 - share, arbitrary: fc.constantFrom(...others) });
const seldom = <T>(share: number, ...values: T[]) => mostly<T | undefined>(10 - share, undefined, ...values);

const middlewares = {
  login: { basicAuth: { users: ["ann:{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g="] } },
  office: { ipAllowList: { sourceRange: ["192.0.2.0/24"] } },
  near: { ipAllowList: { sourceRange: ["127.0.0.0/8"] } },
  up: { redirectScheme: { scheme: "https" } },
  away: { redirectRegex: { regex: ".*", replacement: "https://example.org/" } },
  hsts: { headers: { stsSeconds: 300 } },
  named: { headers: { allowedHosts: ["example.org"] } },
  safe: { chain: { middlewares: ["hsts", "office"] } },
};
const middlewareNames = [...Object.keys(middlewares), "hsts", "up", "lost", "HSTS"];
const someMiddlewares = (share: number) =>
  seldom(share, ...middlewareNames.flatMap((name) => [[`${name}@docker`], [`${name}@file`], ["hsts@file", name]]));

const settings = fc.record({
  redirects: fc.boolean(),
  tls: mostly<Tree | undefined>(7, {}, undefined, undefined, { options: "modern@file" }, { options: "clients@file" }),
  onWeb: someMiddlewares(1),
  onWebsecure: someMiddlewares(2),
  asDefault: seldom<EntryPointName>(2, "web", "websecure", "websecure", "lan"),
  exposedByDefault: fc.constantFrom(undefined, false, false, true),
  constraints: seldom(3, "Label(`zone`,`public`)", "!Label(`zone`,`lan`) && LabelRegex(`com.docker.compose.project`,`^sh`)"),
});

const router = fc.record({
  // Most routers have their service's own host.
  host: seldom(2, ...hosts.slice(0, 2)),
  form: mostly(
    7,
    "Host(`HOST`)",
    "Host(`HOST`) && PathPrefix(`/admin`)",
    "Host(`HOST`) && PathPrefix(`/admin/`)",
    "Host(`HOST`) && PathPrefix(`/api`)",
    "Host(`HOST`) && (PathPrefix(`/api`) || PathPrefix(`/admin/`))",
    "Host(`HOST`) && !PathPrefix(`/admin`)",
    "Host(`HOST`) && ClientIP(`192.0.2.0/24`)",
    "Host(`HOST`, `example.org`)",
    "PathPrefix(`/admin`)",
    "HostRegexp(`^[ab]\\.example\\.com$`)",
  ),
  entrypoints: seldom(4, "web", "websecure", "websecure", "web,websecure", "lan", "lan,websecure", "WebSecure"),
  tls: seldom(4, "true", "true", "true", "false", "1"),
  middlewares: someMiddlewares(2),
  priority: seldom(1, 1, 1_000),
});

const service = fc.record({
  enable: mostly<string | undefined>(8, "true", undefined, undefined, undefined, "false", "0", "1", "T", "yes", ""),
  zone: mostly<string | undefined>(8, "public", "lan", undefined),
  routers: fc.oneof({ weight: 3, arbitrary: fc.tuple(router) }, { weight: 1, arbitrary: fc.tuple(router, router) }),
});

export const traefikProjects = fc.record({
  // Traefik takes only one of these sources.
  sources: fc.uniqueArray(fc.tuple(fc.constantFrom("flags", "variables", "yml", "toml"), settings), {
    selector: ([source]) => source,
    minLength: 1,
    maxLength: 2,
  }),
  ports: mostly(8, ["80:80", "443:443"], ["443:443"], ["80:80"], ["80:80", "127.0.0.1:443:443"], ["10.0.0.1:80:80", "443:443"]),
  dynamicFormat: fc.constantFrom("yml", "toml"),
  defaultTlsOptions: mostly(9, "modern", "clients"),
  fileRouter: seldom<Tree>(
    4,
    { rule: "HostRegexp(`.+`)", entryPoints: ["web"], middlewares: ["up"], priority: 500 },
    { rule: "HostRegexp(`.+`)", middlewares: ["login"], priority: 1 },
    { rule: "Host(`a.example.com`) && PathPrefix(`/admin`)", middlewares: ["login"] },
    { rule: "Host(`b.example.com`) && Path(`/api`)", middlewares: ["office"], tls: {} },
  ),
  services: fc.array(service, { minLength: servicesMax, maxLength: servicesMax }),
});

const withoutUndefined = (tree: Tree): Tree => JSON.parse(JSON.stringify(tree)) as Tree;

function flatten(value: unknown, key: string): readonly (readonly [string, string])[] {
  if (value === undefined) return [];
  if (typeof value === "string" || typeof value === "number" || typeof value === "boolean") return [[key, String(value)]];
  if (Array.isArray(value)) return [[key, value.join(",")]];
  const entries = Object.entries(withoutUndefined(value as Tree));
  return entries.length === 0 ? [[key, "true"]] : entries.flatMap(([name, inner]) => flatten(inner, `${key}.${name}`));
}

function toStatic(chosen: TraefikProject["sources"][number][1], { addresses, endpoint, folder }: Surroundings): Tree {
  const { redirects, tls, onWeb, onWebsecure, asDefault, exposedByDefault, constraints } = chosen;
  const entryPoint = (name: EntryPointName, http: Tree = {}) => ({
    address: addresses[name],
    asDefault: name === asDefault || undefined,
    http: Object.values(http).some(Boolean) ? http : undefined,
  });
  const redirections = redirects ? { entryPoint: { to: "websecure" } } : undefined;
  return withoutUndefined({
    global: { checkNewVersion: false, sendAnonymousUsage: false },
    entryPoints: {
      web: entryPoint("web", { redirections, middlewares: onWeb }),
      websecure: entryPoint("websecure", { tls, middlewares: onWebsecure }),
      lan: entryPoint("lan"),
      traefik: entryPoint("traefik"),
    },
    providers: { docker: { endpoint, exposedByDefault, constraints }, file: { directory: `${folder}/dynamic` } },
  });
}

/** These routers answer once Traefik has read the provider. */
const readyRouter = (name: string) => ({ rule: `Host(\`${name}.ready\`)`, entryPoints: ["traefik"], middlewares: ["login"] });

/** The proxy's command, variables and labels, and the files in its folder. */
export function writeProxy(project: TraefikProject, surroundings: Surroundings) {
  const write = (format: string, tree: Tree): string => (format === "toml" ? toToml(tree) : toYaml(tree));
  const options = { modern: { minVersion: "VersionTLS12" }, clients: { clientAuth: { clientAuthType: "RequireAnyClientCert" } } };
  const toNowhere = (written: Tree | undefined) => written && { ...written, service: "noop@internal" };
  const dynamic = {
    http: { middlewares, routers: { ready: toNowhere(readyRouter("file")), more: toNowhere(project.fileRouter) } },
    tls: { options: { ...options, default: project.defaultTlsOptions === "modern" ? options.modern : options.clients } },
  };
  const files = { [`dynamic/all.${project.dynamicFormat}`]: write(project.dynamicFormat, withoutUndefined(dynamic)) };
  const command: string[] = [];
  const environment: Record<string, string> = {};
  for (const [source, chosen] of project.sources) {
    const tree = toStatic(chosen, surroundings);
    const pairs = flatten(tree, "traefik");
    if (source === "flags") command.push(...pairs.map(([key, value]) => `--${key.slice("traefik.".length)}=${value}`));
    else if (source === "variables")
      for (const [key, value] of pairs) environment[key.toUpperCase().replaceAll(".", "_")] = value;
    else files[`traefik.${source}`] = write(source, tree);
  }
  const own = { enable: true, http: { middlewares, routers: { ready: readyRouter("docker") } } };
  return { command, environment, files, labels: { ...Object.fromEntries(flatten(own, "traefik")), zone: "public" } as Texts };
}

/** By service. `ports`: that of each. */
export const writeLabels = ({ services }: TraefikProject, ports: readonly number[]): ReadonlyMap<string, Texts> =>
  new Map(
    services.map(({ enable, zone, routers }, at) => {
      const name = `s${at}`;
      const named = routers.map(({ host = hosts[at] ?? "", form, ...rest }, number) => [
        `${name}-${number}`,
        { rule: form.replace("HOST", host), ...rest },
      ]);
      const http = {
        routers: Object.fromEntries(named),
        services: { [name]: { loadbalancer: { server: { port: ports[at] } } } },
      };
      return [name, Object.fromEntries([...flatten({ enable, http }, "traefik"), ...flatten(zone, "zone")])];
    }),
  );
