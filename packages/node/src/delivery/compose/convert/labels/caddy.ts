/** The sites in the labels of caddy-docker-proxy, as claims: https://github.com/lucaslorentz/caddy-docker-proxy#labels-to-caddyfile-conversion */
import { isWildcard } from "@aether/core/internal/delivery/routing/plan";
import { isHarmlessOption, type readCaddyProxy } from "./caddy-proxy.ts";
import {
  catchObstacle,
  LoginObstacle,
  Obstacle,
  unknownSetting,
  type Claim,
  type Labels,
  type ProxyReading,
  type Target,
} from "./claim.ts";

type CaddyProxy = ReturnType<typeof readCaddyProxy>;

/** The labels `caddy` or `caddy_N`, and those below. Without addresses it has global options. */
interface Block {
  readonly key: string;
  readonly addresses: readonly string[];
  readonly directives: readonly { readonly key: string; readonly name: string; readonly value: string }[];
}

/** A route does without these, and opens nothing by that. */
const dispensable = /^(?:encode|header|log)(?:\.|$)|^tls$|^tls\.dns$/;
const upstreams = /^\{\{\s*upstreams(?:\s+(https?))?(?:\s+(\d+))?\s*\}\}$/;
const addressForm = /^(?:(https?):\/\/)?([\w*.-]*)([:/].*)?$/;

/** `proxy` is undefined if the project does not contain it. */
export function readCaddyLabels(services: ReadonlyMap<string, Labels>, proxy: CaddyProxy | undefined): ProxyReading {
  const options = [...services.values()].flatMap(listBlocks).filter(({ addresses }) => addresses.length === 0);
  const unknownOption = options.flatMap(({ directives }) => directives).find(({ name }) => !isHarmlessOption(name));
  const claims: Claim[] = [];
  const obstacles = new Map<string, Obstacle>();
  for (const [service, labels] of services)
    for (const site of listBlocks(labels).filter(isSite)) {
      const target = unknownOption === undefined ? catchObstacle(() => readSite(site, proxy)) : unknownSetting(unknownOption.key);
      if (target instanceof Obstacle) obstacles.set(service, target);
      claims.push(...site.addresses.flatMap((address) => listClaims(address, target, service, `${site.key} of ${service}`)));
    }
  return { claims, obstacles };
}

/** A name in parentheses begins a snippet, which acts only where a site imports it. */
const isSite = ({ addresses: [first = "("] }: Block): boolean => !first.startsWith("(");

function listBlocks(labels: Labels): readonly Block[] {
  const blocks = Map.groupBy([...labels], ([key]) => /^caddy(?:_\d+)?(?=\.|$)/.exec(key)?.[0]);
  return [...blocks].flatMap(([top, own]) => {
    if (top === undefined) return [];
    const directives = own
      .filter(([key]) => key !== top)
      // Numbers in front order the directives, and numbers behind tell equal ones apart.
      .map(([key, value]) => ({
        key,
        value,
        name: key.slice(top.length + 1).replace(/^(?:\d+_)?([^.]*?)(?:_\d+)?(?=\.|$)/, "$1"),
      }));
    return { key: top, addresses: labels.get(top)?.match(/[^\s,]+/g) ?? [], directives };
  });
}

function readSite({ key, addresses, directives }: Block, proxy: CaddyProxy | undefined): Target {
  const proxied = directives.find(({ name, value }) => name === "reverse_proxy" && upstreams.test(value.trim()));
  const unknown = directives.find((directive) => directive !== proxied && !dispensable.test(directive.name));
  if (unknown !== undefined && /^basic_?auth/.test(unknown.name))
    throw new LoginObstacle(`the login of ${unknown.key} is not carried over`);
  if (unknown !== undefined) throw unknownSetting(unknown.key);
  if (proxied === undefined) throw unknownSetting(key);
  for (const address of addresses) {
    const [, scheme, host, rest] = addressForm.exec(address) ?? [];
    if (!host || rest !== undefined) throw unknownSetting(key);
    if (proxy !== undefined && !(scheme === "http" ? proxy.hasPlain : proxy.hasTls))
      throw new Obstacle(`Caddy does not publish port ${scheme === "http" ? 80 : 443} to all addresses`);
  }
  const [, scheme, port] = upstreams.exec(proxied.value.trim()) ?? [];
  const isHttpsPort = scheme === "https";
  const isSelfSigned = directives.some(({ name, value }) => name === "tls" && value === "internal");
  return { port: Number(port ?? (isHttpsPort ? 443 : 80)), isHttpsPort, isSelfSigned };
}

function listClaims(address: string, target: Target | Obstacle, service: string, origin: string): readonly Claim[] {
  const [whole, scheme, written = ""] = addressForm.exec(address) ?? [];
  const host = written === "" || written === "*" ? undefined : written.toLowerCase();
  // An address with a placeholder may stand for any name.
  const claim = { host, prefix: "/", service, origin, priority: whole === undefined ? Number.MAX_SAFE_INTEGER : rank(host) };
  if (target instanceof Obstacle) return [false, true].map((isTls) => ({ ...claim, isTls, answer: { kind: "unknown" } }));
  return [{ ...claim, isTls: scheme !== "http", answer: { kind: "serve", target } }];
}

/** Caddy prefers a name to a wildcard, and that to a site for all hosts. */
function rank(host: string | undefined): number {
  if (host === undefined) return 0;
  return isWildcard(host) ? 1 : 2;
}
