import { expect, it } from "vitest";
import { nextLogState, type LogFacts } from "./receipt.ts";

const sound: LogFacts = { damagedAt: undefined, isStopped: false, isLate: false, fault: undefined };
const silent = { why: "the database's server does not answer" };

it("a damaged log stays behind through each attempt to start its server, until that server has read it", () => {
  const stopped = nextLogState({ kind: "copying" }, { ...sound, damagedAt: "0/1A2B3C0", isStopped: true });
  expect(stopped).toEqual({ kind: "behind", why: expect.stringContaining("damaged at 0/1A2B3C0") });
  const starting = nextLogState(stopped, { ...sound, damagedAt: "0/1A2B3C0", fault: silent });
  expect(starting).toEqual(stopped);
  expect(nextLogState(starting, sound)).toEqual({ kind: "copying" });
});

it("the files of a server that still writes are not called damaged at once", () => {
  expect(nextLogState({ kind: "copying" }, { ...sound, damagedAt: "0/1A2B3C0", fault: silent })).toEqual({ kind: "copying" });
});
