import { expect, it } from "vitest";
import type { EntryAnswer } from "../../base/context/api.ts";
import { renderHistory } from "./history-text.ts";

it("quotes a node with the volume's name", () => {
  const state = {
    phase: "refused",
    health: "unknown",
    exit: null,
    restarts: 0,
    message: "the data of volume db.0.data is missing",
  };
  const events = [{ type: "PlacementReported", id: "db.0.0000000a", state }];
  const entry = { index: 7, at: 0, actor: "agent:a1", events } as unknown as EntryAnswer;
  const volumes = [{ id: "db.0.data", fullName: "shop/db.0.data" }];
  expect(renderHistory([entry], volumes, 200)).toContain("the data of volume shop/db.0.data is missing");
});
