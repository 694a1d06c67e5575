import { expect, it } from "vitest";
import { chooseNextStep } from "./waiting-rules.ts";

it.each([
  ["the data of volume db.0.data is missing", "aether volume restore db.0.data"],
  ["the data of volume db.0.cache is missing", "aether volume show db.0.cache"],
  ["there is no folder /mnt", "aether workload show db"],
])("when a node says that %s, the next step is %s", (lack, command) => {
  expect(chooseNextStep("db", `volume: 1 node cannot provide it (n1: ${lack})`, (volume) => volume === "db.0.data")).toBe(
    command,
  );
});
