import { describe, expect, it } from "vitest";
import type { MemberView } from "../../base/members/members.ts";
import { renderNotes } from "./status-notes.ts";

const member = (name: string, more: Partial<MemberView> = {}): MemberView => ({
  id: 1,
  name,
  duty: "on-duty",
  role: "follower",
  address: "127.0.0.1:7401",
  applied: 9,
  lag: 0,
  contact: "reachable",
  answers: true,
  reach: "here",
  silence: null,
  state: null,
  ...more,
});
const plain = (_color: string, text: string): string => text;

describe("beside the table of the status", () => {
  it("stands which member gets no entries, and why", () => {
    const unreached = { address: "127.0.0.1:7402", why: "connect ECONNREFUSED 127.0.0.1:7402" };
    expect(renderNotes({ leader: "n1", members: [member("n1"), member("n2", { unreached })] }, plain)).toBe(
      "n2 GETS NO ENTRIES: n1 hears it and cannot connect to it at 127.0.0.1:7402 (connect ECONNREFUSED 127.0.0.1:7402)\n",
    );
    expect(renderNotes({ leader: "n1", members: [member("n1"), member("n2")] }, plain)).toBe("");
    expect(renderNotes({ leader: "n1", members: [member("n2", { unreached, state: "ended by itself" })] }, plain)).toBe("");
  });

  it("stands how far the log's time is ahead, and whose clock is wrong by how much", () => {
    const clocks = { logAheadMs: 3_480_000, wrong: [{ node: "n2", aheadMs: -90_000 }] };
    const text = renderNotes({ leader: "n1", members: [], clocks }, plain);
    expect(text).toContain("LOG TIME IS 58m 00s AHEAD");
    expect(text).toContain("--at-index");
    expect(text).toContain("aether cluster repair-time");
    expect(text).toContain("THE CLOCK OF n2 IS 1m 30s behind the others'");
  });
});
