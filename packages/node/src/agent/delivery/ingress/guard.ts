/** Starts a helper that outlives the agent under guard.sh, which describes the policies. */
import { embed } from "@aether/core/internal/kernel/programs/embed";
import type { ProcessId } from "../../workloads/runtime/processes.ts";
import type { ProxyFolder } from "./proxy-folder.ts";

export type Guard =
  | { readonly policy: "once" | "leased" | "restart" }
  | { readonly policy: "address"; readonly proxy: ProcessId; readonly address: string; readonly device: string };

const script = embed(import.meta.url, "./guard.sh");

export function spawnGuarded(folder: ProxyFolder, guard: Guard, command: readonly string[]): void {
  if (guard.policy !== "address") return folder.spawn("proxy", script, [guard.policy, folder.dataDir, ...command]);
  const { policy, proxy, address, device } = guard;
  folder.spawn("keepalived", script, [policy, String(proxy.pid), String(proxy.start), address, device, ...command]);
}
