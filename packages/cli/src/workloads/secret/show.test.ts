import { expect, it } from "vitest";
import { formatUsers } from "./show.ts";

it("a secret that no workload uses is listed with its Compose project", () => {
  expect(formatUsers({ usedBy: [], project: "notes" })).toBe("the Compose project notes");
  expect(formatUsers({ usedBy: [] })).toBe("-");
  const userNames = { "workload web": "workload notes/web" };
  expect(formatUsers({ usedBy: ["workload web"], userNames, project: "notes" })).toBe("notes/web");
});
