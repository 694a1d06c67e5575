import { beforeEach, describe, expect, it, vi } from "vitest";
import { accountFor, canMount } from "./account.ts";
import { assignmentOf } from "./testing/task.ts";
import { runTool } from "./tool.ts";

vi.mock("./tool.ts", { spy: true });

describe.skipIf(process.getuid?.() !== 0)("a trial before a start is repeated only until it has passed", () => {
  beforeEach(() => void vi.mocked(runTool).mockReset().mockResolvedValue("").mockRejectedValueOnce(new Error("not permitted")));

  it("of a mount namespace", async () => {
    expect([await canMount(), await canMount(), await canMount()]).toEqual([false, true, true]);
    expect(runTool).toHaveBeenCalledTimes(2);
  });

  it("of a tenant's user", async () => {
    const assignment = assignmentOf({}, { tenant: "acme" });
    await expect(accountFor(assignment)).rejects.toThrow("cannot confine");
    expect(await accountFor(assignment)).toEqual(await accountFor(assignment));
    expect(runTool).toHaveBeenCalledTimes(2);
  });
});
