/** Helpers outlive the agent that started them. Those of old releases are replaced, because they would ignore parts of their tables. */
import { isHttp, isWildcard } from "@aether/core/internal/delivery/routing/plan";
import { exchange } from "../helper-process/control-socket.ts";
import { hasHashes } from "../delivery/ingress/gates.ts";
import type { ProxyTable } from "../delivery/ingress/ports.ts";
import { ProxyFolder } from "../helper-process/proxy-folder.ts";
import type { AgentFolder } from "../folder.ts";
import { proxyLevel, relayMarks } from "./helper-marks.ts";

/** The agent starts a new relay when it opens its lasting addresses. */
export async function endOldRelay({ path }: AgentFolder): Promise<void> {
  const relay = new ProxyFolder(path, "addresses");
  if (relay.runs("proxy") && relayMarks.some((mark) => relay.read(mark) === "")) await relay.end("proxy", 0);
}

/** That of 0.5.0 has no track script. It hands its address over, and the entrance starts a new one. */
export async function endOldKeepalived({ path }: AgentFolder): Promise<void> {
  const entrance = new ProxyFolder(path);
  if (entrance.runs("keepalived") && entrance.read("fresh") === "") await entrance.releaseAddress();
}

/**
 * Whether the built-in proxy is of a release before 0.8.0, and may serve the table wrongly. No step ends such a proxy: a restart loses
 * requests, so it runs on while it knows all of its table.
 */
export async function isProxyTooOldFor(table: ProxyTable, controlSocket: string): Promise<boolean> {
  if (isPlain(table)) return false;
  const { result = 0 } = JSON.parse(await exchange(controlSocket, JSON.stringify({ t: "level" }))) as {
    readonly result?: number;
  };
  return result < (isBeyondLevel7(table) ? proxyLevel : 7);
}

/** The proxy of 0.8.0 outlives the upgrade, and keeps any client's X-Forwarded-For unless it gets a list of trusted proxies. */
export const withListedProxies = (table: ProxyTable): ProxyTable => ({
  ...table,
  settings: { trustedProxies: [], ...table.settings },
});

/** The proxy of 0.7.0 lacks only hashed passwords and preflights. It outlives the upgrade to 0.8.0, so it may well be running still. */
const isBeyondLevel7 = ({ gates, routings }: ProxyTable): boolean =>
  hasHashes(gates) || Object.values(routings).some(({ routes }) => routes.some((route) => "preflightOrigins" in route));

const plainRouteKeys = new Set(["host", "path", "tls", "port"]);

/** What the proxy of every release serves alike. */
function isPlain({ settings, routings, gates }: ProxyTable): boolean {
  if (gates !== undefined || settings.trustedProxies !== undefined || settings.limits !== undefined) return false;
  const routes = Object.values(routings).flatMap((routing) => routing.routes);
  if (routes.some((route) => isHttp(route) && isWildcard(route.host))) return false;
  if (routes.flatMap((route) => Object.keys(route)).some((key) => !plainRouteKeys.has(key))) return false;
  const sides = Object.values(routings).flatMap((routing) => routing.sides);
  return !sides.some(({ https, http2, instances }) => https || http2 || instances.some((one) => one.localAddress !== undefined));
}
