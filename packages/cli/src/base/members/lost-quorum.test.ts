import { expect, it } from "vitest";
import { adviseOnQuorum } from "./lost-quorum.ts";

function advise(answering: readonly string[], existing: readonly string[] | null, vendor = "hetzner") {
  const members = ["n1", "n2", "n3"].map((name) => ({ name, answers: answering.includes(name), applied: 7 }));
  const quorum = { voters: 3, needed: 2, answering: answering.length, holds: false };
  return adviseOnQuorum({ name: "prod", quorum, members }, vendor, existing);
}

it("names the deleted machines and the recovery", () => {
  const next = { command: "aether cluster recover --from-member n3" };
  expect(advise(["n3"], ["n3"])).toMatchObject({ deleted: ["n1", "n2"], isLost: true, next });
  expect(advise([], ["n3"])).toMatchObject({ isLost: true, next });
});

it("advises a start first while that can keep everything", () => {
  expect(advise(["n3"], ["n2", "n3"])).toMatchObject({
    isLost: false,
    next: { when: expect.stringContaining("aether cluster start") },
  });
  expect(advise([], ["n2", "n3"])?.next.command).toBe("aether cluster start");
});

it("on own hosts begins with the servers that do not answer", () => {
  expect(advise(["n3"], null, "hosts")?.summary).toBe(
    "first switch on the servers of n1, n2 and check their network; if they run already: aether cluster start",
  );
});

it("advises a rebuild when no machine is left", () => {
  expect(advise([], [])?.next.command).toBe("aether cluster rebuild FILE");
});

it("believes no list that lacks a member which answers", () => {
  expect(advise(["n3"], [])).toMatchObject({ deleted: [], isLost: false });
});

it("says nothing during an election", () => {
  expect(advise(["n2", "n3"], ["n2", "n3"])).toBeNull();
});
