import { describe, expect, it } from "vitest";
import { reportLimits, selectRefusals, type Refusal } from "./report.ts";

const refusal = (caller: string, port: number, count: number): Refusal => ({
  caller,
  callee: "db",
  protocol: "tcp",
  port,
  reason: "not-used",
  wasAllowed: false,
  count,
});

describe("the refusals in a node's receipt", () => {
  it("a scan of ports does not hide another caller", () => {
    const scan = Array.from({ length: 1_000 }, (_, port) => refusal("scanner", port + 1, 9));
    const selected = selectRefusals([...scan, refusal("web", 5432, 1)]);
    expect(selected.map(({ caller }) => caller)).toEqual(["scanner", "scanner", "scanner", "scanner", "web"]);
  });

  it("of too many callers the most frequent stay", () => {
    const selected = selectRefusals(Array.from({ length: 100 }, (_, count) => refusal(`web-${count}`, 5432, count)));
    expect(selected).toHaveLength(reportLimits.refusals);
    expect(selected[0]?.caller).toBe("web-99");
  });
});
