import { supports, theCluster } from "../../cluster/cluster/state.ts";
import type { World } from "../../kernel/world.ts";
import type { EntranceSettings } from "./settings.ts";
import type { EntranceRow } from "./state.ts";

/**
 * The proxy that an entrance runs, whatever is installed on its node. A local cluster installs nothing, so it gets the built-in one.
 * `auto` is left only in a cluster whose upgrade is not complete.
 */
export function proxyOf(
  world: World,
  { settings, keptProxy }: Pick<EntranceRow, "settings" | "keptProxy">,
): EntranceSettings["proxy"] {
  if (settings.proxy !== "auto" || !supports(world, "fixedProxies")) return settings.proxy;
  // Only HAProxy speaks the PROXY protocol, so that setting asks for it.
  const isBuiltin = theCluster(world)?.row.provider === "local" && settings.proxyProtocol !== true;
  return keptProxy ?? (isBuiltin ? "builtin" : "haproxy");
}
