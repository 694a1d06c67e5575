import { runPromise } from "effect/Effect";
import type { CloudProvider } from "../contract/provider.ts";

/** Opens the private network's default port, and resolves with what was changed. */
export function openPort({ name, openTunnelPort }: CloudProvider): Promise<readonly string[]> {
  if (openTunnelPort === undefined) throw new Error(`${name} opens no port`);
  return runPromise(openTunnelPort(7401));
}
