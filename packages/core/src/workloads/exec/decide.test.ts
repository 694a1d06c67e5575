import { expect, it } from "vitest";
import { memberOf, readyCluster, RulesBench } from "../../testing/rules-bench.ts";
import { CloseAccess, OpenAccess } from "./commands.ts";
import { accesses } from "./state.ts";
import { opened } from "./testing/samples.ts";

it("records each session once, refuses the 65th, and keeps no row after the last", () => {
  const bench = new RulesBench();
  const open = (session: string) => bench.outcome(OpenAccess.of("web", { ...opened, session }), memberOf("n1"));
  const close = (session: string) => bench.outcome(CloseAccess.of("web", { session, code: 0 }), memberOf("n1"));
  const sessions = Array.from({ length: 64 }, (_, n) => `${n}`.padStart(12, "0"));
  for (const session of sessions) expect([open(session), open(session)]).toEqual([["AccessOpened"], []]);
  expect(open("f".repeat(12))).toBe("too_many");
  for (const session of sessions) expect([close(session), close(session)]).toEqual([["AccessClosed"], []]);
  expect(bench.world.count(accesses)).toBe(0);
});

it("counts forwarded connections apart, so that a full pool leaves room for a shell", () => {
  const bench = readyCluster(1);
  const open = (kind: "forward" | "shell", number: number) =>
    bench.outcome(OpenAccess.of("web", { ...opened, kind, session: `${number}`.padStart(12, "0") }), memberOf("n1"));
  for (let number = 0; number < 200; number++) expect(open("forward", number)).toEqual(["AccessOpened"]);
  expect([open("forward", 200), open("shell", 201)]).toEqual(["too_many", ["AccessOpened"]]);
});
