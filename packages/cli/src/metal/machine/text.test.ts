import { expect, it } from "vitest";
import { aDisk, anInventory } from "@aether/core/internal/metal/hardware/testing/inventories";
import type { MachineDetail } from "@aether/core/internal/metal/machine/shapes";
import type { EntryAnswer } from "../../base/context/api.ts";
import { explanationText } from "./enrollment.ts";
import { inventoryText } from "./inventory.ts";
import { detailText, statusText } from "./text.ts";
import { Timeline } from "./timeline.ts";

const odd = "red\u001B[31m\nline";

it("what machines and people wrote stays on its line, and cannot steer the terminal", () => {
  const none = {
    node: null,
    assignment: null,
    request: null,
    progress: null,
    inventory: null,
    system: null,
    plan: null,
    consent: null,
  };
  const machine = {
    ...none,
    name: "m-000001",
    phase: "failed",
    since: 0,
    identity: { serial: odd, uuid: null, macs: [] },
    waits: { for: odd, since: 0, until: null, next: odd },
    failure: { from: "active", reason: "operator", evidence: odd },
  } as unknown as MachineDetail;
  const facts = anInventory(1, { disks: [aDisk({ model: odd })] });
  const changes = [{ what: odd, before: odd, after: null, hardware: true }];
  const failed = { type: "MachineFailed", v: 1, id: "m-000001", reason: "operator", evidence: odd };
  const texts = [
    statusText(machine),
    detailText(machine),
    inventoryText(
      { index: 1, machine: "m", version: 2, at: 0, source: "agent", digest: "", facts, against: 1, changes, versions: [] },
      200,
    ),
    explanationText({
      index: 1,
      machine: "m",
      rules: [],
      chosen: null,
      disks: [{ text: odd, against: [odd] }],
      assignment: null,
      wipes: [],
      held: odd,
    }),
    new Timeline("m-000001").describe({ index: 1, at: 0, events: [failed] } as unknown as EntryAnswer).text,
  ];
  for (const text of texts) {
    expect(text).toContain("red\\u001b[31m\\nline");
    expect(text).not.toContain("\u001B");
  }
});
