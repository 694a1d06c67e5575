import { expect, it } from "vitest";
import { Sessions, type SessionParts } from "./sessions.ts";

it("lets only so many strangers wait for an entry that they have made up", async () => {
  const store = { applied: 1, world: { get: () => undefined } };
  const sessions = new Sessions({ store } as unknown as SessionParts);
  const answers = Array.from({ length: 1_000 }, () => sessions.authenticate(`${"a".repeat(12)}.2.${"s".repeat(43)}`));
  store.applied = 2;
  const waited = (await Promise.all(answers)).filter((answer) => "rejected" in answer && answer.reason === "unauthenticated");
  expect(waited).toHaveLength(256);
});
