/** The alert condition for a node whose machine the cloud does not create. */
import { traceToNode, type Condition } from "../../kernel/condition.ts";
import { members } from "../member/state.ts";
import { agents } from "../agent/state.ts";
import { waits, type CloudInstanceRow } from "./state.ts";

export const cloudInstanceHeld: Condition<CloudInstanceRow> = {
  name: "cloud-machine-missing",
  about: "the cloud gives no machine for a node that is wanted",
  severity: "warning",
  forMs: 0,
  trace: traceToNode,
  effect: "redundancy",
  recheckMs: 30_000,
  check(row, node, world) {
    const isWanted = (row.agent === undefined ? world.get(members, node) : world.get(agents, node))?.row.left === false;
    if (!isWanted || row.state === "running") return null;
    // While other places are tried, nothing is known yet.
    if (!row.held) return waits(row) ? "unknown" : null;
    return {
      summary: `no machine for ${node}: ${row.fault?.message ?? row.why}`,
      next: { when: "fix the cause, then", command: `aether node retry ${node}` },
      needsPerson: true,
    };
  },
};
