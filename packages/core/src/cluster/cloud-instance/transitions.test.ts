import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { cloudInstanceEvents } from "./events.ts";
import { cloudInstanceStates, cloudInstanceTransitions, mayLive, renderCloudInstanceTable, stateAfter } from "./transitions.ts";

const page = join(import.meta.dirname, "../../../../../docs/internals/states/instance-states.md");
const words = `# The states of a node's machine

Generated from the table in \`packages/core/src/cluster/cloud-instance/transitions.ts\`, the only place where the legal transitions are said. Who may
change a cloud writes an intent first and a receipt afterwards; what only the vendor knows is asked of the vendor again.

`;

describe("the states of a machine", () => {
  it("allow from each state exactly these events, and no others", () => {
    const legal = [undefined, ...cloudInstanceStates].map((from) => [
      from ?? "none",
      cloudInstanceEvents.map(({ type }) => type.slice("Instance".length)).filter((type) => stateAfter(from, `Instance${type}`)),
    ]);
    expect(Object.fromEntries(legal)).toEqual({
      none: ["Wanted", "Adopted"],
      wanted: ["Accepted", "Refused", "Gone"],
      accepted: ["Running", "Described", "StopWanted", "RemovalWanted", "Gone"],
      running: ["Enrolled", "Described", "StopWanted", "RemovalWanted", "Gone"],
      enrolled: ["Described", "StopWanted", "RemovalWanted", "Gone", "ReplacementOrdered"],
      stopping: ["Stopped", "RemovalWanted", "Gone"],
      stopped: ["RemovalWanted", "Gone"],
      removing: ["Gone"],
      gone: ["Wanted", "Adopted", "Retried", "ReplacementOrdered"],
      refused: ["Wanted", "Adopted", "Retried", "ReplacementOrdered"],
    });
  });

  it("let a new machine be wanted only where none may live, and end in nothing but a proof that it is gone or was never made", () => {
    for (const { from, event, to } of cloudInstanceTransitions) {
      if (event === "InstanceWanted" || event === "InstanceAdopted") expect(from !== null && mayLive(from)).toBe(false);
      if (from !== null && mayLive(from) && !mayLive(to)) expect(["InstanceGone", "InstanceRefused"]).toContain(event);
    }
  });

  it("are listed in docs/internals/states/instance-states.md (rewrite it with AETHER_REWRITE=1)", () => {
    const text = `${words}${renderCloudInstanceTable()}`;
    if (process.env["AETHER_REWRITE"] === "1") writeFileSync(page, text);
    expect(readFileSync(page, "utf8")).toBe(text);
  });
});
