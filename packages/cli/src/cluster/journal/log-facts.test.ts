import { expect, it } from "vitest";
import type { Connection } from "../../base/context/connection.ts";
import { findAnsweringMember } from "./log-facts.ts";

it("without a quorum the newest member answers, and a silent one is waited for once", async () => {
  const indexes: Record<string, number> = { behind: 5, ahead: 9 };
  const asked: string[] = [];
  const member = (endpoint: string) => ({
    call: async (...request: readonly unknown[]) => {
      asked.push(endpoint);
      if (endpoint === "silent" || !JSON.stringify(request).includes("stale")) throw new Error("no answer");
      return { index: indexes[endpoint] };
    },
  });
  const connection = { context: { endpoints: ["silent", "behind", "ahead"] }, member } as unknown as Connection;
  expect(await findAnsweringMember(connection)).toMatchObject({ endpoint: "ahead", isCurrent: false });
  expect(asked.filter((endpoint) => endpoint === "silent")).toHaveLength(1);
});
