/**
 * The own settings of caddy-docker-proxy: https://github.com/lucaslorentz/caddy-docker-proxy#caddy-cli
 * A setting that is not listed here may guard a host, so it is an obstacle.
 */
import { unknownSetting } from "./claim.ts";
import type { Pair, ProxyContainer } from "./proxy-container.ts";

const officialImage = /^(?:docker\.io\/|ghcr\.io\/)?lucaslorentz\/caddy-docker-proxy(?:[:@]|$)/;

/** As flags have them. */
const knownSettings = new Set(
  [
    "caddyfile-path mode controller-network ingress-networks sockets docker-sockets certs-path docker-certs-path apis-version",
    "docker-apis-version polling-interval event-throttle-interval process-caddyfile proxy-service-tasks scan-stopped-containers",
    "log-level log-format no-scope",
  ].flatMap((line) => line.split(" ")),
);

/** Caddy's global options, with a dot before an inner one. */
const knownGlobalOptions = [
  /^(?:email|acme_\w+|cert_issuer|key_type|storage|debug|log|admin|metrics|grace_period)(?:\.|$)/,
  /^servers(?:$|\.(?:protocols|timeouts|trusted_proxies|metrics)(?:\.|$))/,
];
export const isHarmlessOption = (option: string): boolean => knownGlobalOptions.some((known) => known.test(option));

/** Returns whether everybody reaches Caddy over plain HTTP, and over HTTPS. Its controller and its servers may be several services. */
export function readCaddyProxy(containers: readonly ProxyContainer[]): { readonly hasPlain: boolean; readonly hasTls: boolean } {
  for (const container of containers) requireHarmless(container);
  const isPublic = (port: number): boolean => containers.some((container) => container.listPublicPorts(port).length > 0);
  return { hasPlain: isPublic(80), hasTls: isPublic(443) };
}

function requireHarmless(container: ProxyContainer): void {
  container.requireStock(officialImage);
  const ofVariables = container.variables
    .filter(([name]) => name.startsWith("CADDY_DOCKER_"))
    .map(([name, value]): Pair => [name.slice("CADDY_DOCKER_".length).toLowerCase().replaceAll("_", "-"), value]);
  for (const [name, value] of [...container.readFlags(/^(?:caddy|docker-proxy)$/), ...ofVariables]) {
    if (!knownSettings.has(name) && !(name === "label-prefix" && value === "caddy"))
      throw unknownSetting(`the setting ${name} of ${container.name}`);
    if (name === "caddyfile-path" && value !== "") requireOnlyGlobalOptions(container, value);
  }
}

/** The sites of this file are merged with those of the labels. */
function requireOnlyGlobalOptions(container: ProxyContainer, path: string): void {
  const file = container.requireFile(path);
  const blocks: string[] = [];
  for (const [index, line] of file.text.split("\n").entries()) {
    const words = line.replace(/(?:^|\s)#.*/, "").match(/\S+/g) ?? [];
    const [first] = words;
    if (first === undefined) continue;
    const option = [...blocks.slice(1), first].join(".");
    const isKnown = blocks.length === 0 ? first === "{" : first === "}" || isHarmlessOption(option);
    if (!isKnown || (/^[{}]$/.test(first) && words.length > 1)) throw unknownSetting(`line ${index + 1} of ${path}`);
    if (first === "}") blocks.pop();
    if (words.at(-1) === "{") blocks.push(first);
  }
}
