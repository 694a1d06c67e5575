/** Carries TCP from the node's ports to a machine whose engine cannot. It runs beside the engine, so it outlives the agent. */
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { fillScript } from "@aether/core/internal/kernel/programs/fill-script";

const startPortRelaySource = embed(import.meta.url, "./start-port-relay.sh");

export interface RelayPlan {
  readonly host: string;
  readonly forwards: readonly { readonly from: number; readonly to: number }[];
  /** QEMU's forwards, with the node's port numbers at a loopback address; or Firecracker's vsock, with the guest's. */
  readonly target: { readonly loopback: string } | { readonly vsock: string; readonly lingerMs: number };
  readonly connectionsMax: number;
}

const script = embed(import.meta.url, "./port-relay.program.ts");

/** For `before` of a plan. */
export function relayCommands(plan: RelayPlan): string[] {
  if (plan.forwards.length === 0) return [];
  return [
    fillScript(startPortRelaySource, {
      node: process.execPath,
      program: script,
      settings: JSON.stringify(plan),
    }),
  ];
}
