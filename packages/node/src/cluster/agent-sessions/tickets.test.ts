import { expect, it } from "vitest";
import { ticketPath } from "../../agent/workloads/streams/hop.ts";
import type { Question } from "./questions.ts";
import { Tickets } from "./tickets.ts";

it("a ticket works once, for its agent's key, while the question is open", async () => {
  const tickets = new Tickets();
  let path = "";
  const ask = async ({ body }: Question) => {
    path = ticketPath + (body as { ticket: string }).ticket;
    return [];
  };
  const works = (digest: string | null): boolean => tickets.redeem(path, digest === null ? null : { digest }) !== undefined;
  void tickets.summon({ ask }, "a1", "own");
  expect([null, "other", "own", "own"].map(works)).toEqual([false, false, true, false]);
  expect(await tickets.summon({ ask }, "a1", "own")).toBeNull();
  expect(works("own")).toBe(false);
});
