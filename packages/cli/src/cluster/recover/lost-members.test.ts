import { describe, expect, it } from "vitest";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { settleDoubts } from "./lost-members.ts";

const doubts = [
  { name: "n1", why: "cannot be asked: 10.0.0.1:7401 no answer within 2 s" },
  { name: "n3", why: "runs as process 12, and does not listen" },
];
const settle = async (lost: readonly string[], typed: string | null): Promise<Failure | null> => {
  const shell = { inIsTerminal: typed !== null, ask: () => Promise.resolve(typed ?? "") };
  try {
    await settleDoubts({ texts: () => lost }, shell, "home", doubts);
    return null;
  } catch (error) {
    if (error instanceof Failure) return error;
    throw error;
  }
};

describe("members that may still run", () => {
  it("stop a recovery, each named with what speaks for it, and with the words that would let it go on", async () => {
    const refusal = await settle([], null);
    expect(refusal?.code).toBe(exit.rejected);
    for (const { name, why } of doubts) expect(refusal?.message).toContain(`${name} ${why}`);
    expect(refusal?.hint).toContain("--lost n1 --lost n3");
  });

  it("do not when each of them is named as lost, and one name does not stand for another", async () => {
    expect(await settle(["n1", "n3"], null)).toBeNull();
    expect(await settle(["n3,n1"], null)).toBeNull();
    expect((await settle(["n1"], null))?.message).toContain("n3 may still run");
    expect((await settle(["n2", "all", "*", ""], null))?.message).toContain("n1 and n3 may still run");
  });

  it("are asked about on a terminal, where a habit is no answer", async () => {
    expect(await settle([], "lost n1 n3")).toBeNull();
    for (const habit of ["y", "yes", "", "home", "lost", "lost n1"]) expect((await settle([], habit))?.code).toBe(exit.rejected);
    expect(await settle(["n1"], "lost n3")).toBeNull();
  });
});
