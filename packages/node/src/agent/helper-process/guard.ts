/** Starts a helper that outlives the agent under guard.sh, which describes the policies. */
import { embed } from "@aether/core/internal/kernel/programs/embed";
import type { ProcessId } from "../workloads/runtime/processes.ts";
import type { GroupName, ProxyFolder } from "./proxy-folder.ts";

export type Guard =
  | { readonly policy: "once" | "leased" | "restart"; readonly group?: GroupName }
  | { readonly policy: "address"; readonly proxy: ProcessId; readonly address: string; readonly device: string };

/** With this flag, the command of the built-in proxy runs the helper that checks hashes for HAProxy. */
export const hashesFlag = "--hashes";

const script = embed(import.meta.url, "./guard.sh");

export function spawnGuarded(folder: ProxyFolder, guard: Guard, command: readonly string[]): void {
  if (guard.policy !== "address") return folder.spawn(guard.group ?? "proxy", script, [guard.policy, folder.dataDir, ...command]);
  const { policy, proxy, address, device } = guard;
  folder.spawn("keepalived", script, [policy, String(proxy.pid), String(proxy.start), address, device, ...command]);
}
