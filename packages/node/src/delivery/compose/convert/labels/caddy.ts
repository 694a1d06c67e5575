/** The labels of caddy-docker-proxy: https://github.com/lucaslorentz/caddy-docker-proxy#labels-to-caddyfile-conversion */
import type { LabelledRoute, Labels, Reading } from "./labelled-route.ts";

/** A route does without these, and opens nothing by that. */
const dispensable = /^(?:encode|header|log)(?:\.|$)|^tls$|^tls\.dns$/;
const upstreams = /^\{\{\s*upstreams(?:\s+(https?))?(?:\s+(\d+))?\s*\}\}$/;
const address = /^(?:(https?):\/\/)?([\w*.-]+)$/;

export function readCaddyLabels(labels: Labels): Reading {
  const routes: LabelledRoute[] = [];
  // A name in parentheses begins a snippet, and is no site.
  for (const [site, addresses] of [...labels].filter(([key, value]) => /^caddy(?:_\d+)?$/.test(key) && /^[^(]/.test(value))) {
    const read = readSite(site, addresses, labels);
    if ("obstacle" in read) return read;
    routes.push(...read.routes);
  }
  return { routes };
}

function readSite(site: string, addresses: string, labels: Labels): Reading {
  let target: RegExpExecArray | null = null;
  let isSelfSigned = false;
  for (const [label, value] of [...labels].filter(([key]) => key.startsWith(`${site}.`))) {
    // Numbers in front order the directives, and numbers behind tell equal ones apart.
    const directive = label.slice(site.length + 1).replace(/^(?:\d+_)?([^.]*?)(?:_\d+)?(?=\.|$)/, "$1");
    const found: RegExpExecArray | null = directive === "reverse_proxy" && target === null ? upstreams.exec(value.trim()) : null;
    if (found === null && !dispensable.test(directive)) return { obstacle: label };
    target ??= found;
    isSelfSigned ||= directive === "tls" && value === "internal";
  }
  const sites = addresses.match(/[^\s,]+/g)?.map((each) => address.exec(each)) ?? [];
  if (target === null || sites.includes(null)) return { obstacle: site };
  const isHttpsPort = target[1] === "https";
  const port = Number(target[2] ?? (isHttpsPort ? 443 : 80));
  const routes = sites.map((found): LabelledRoute => {
    const hasPlain = found?.[1] === "http";
    return { host: found?.[2]?.toLowerCase(), path: "/", hasTls: !hasPlain, hasPlain, isSelfSigned, port, isHttpsPort };
  });
  return { routes };
}
