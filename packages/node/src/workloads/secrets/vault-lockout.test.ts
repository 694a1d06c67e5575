import { FakeVault } from "@aether/cloud/internal/testing/vault/fake";
import { readerOf } from "@aether/cloud/internal/testing/vault/reader";
import { expect, it, onTestFinished } from "vitest";
import { LoginTurns } from "./vault-lockout.ts";

/** Each wait lasts until the members of the waves before it have their answers. */
async function cluster(size: number) {
  const vault = await FakeVault.start();
  onTestFinished(vault.close);
  await vault.put("apps/db", { word: "open" });
  const state = { minutes: 0, secretId: "expired", waited: 0 };
  const now = () => state.minutes * 60_000;
  let reads: Promise<string>[] = [];
  const tell = () => {
    const told = members.map(({ node, turns }) => ({ node, refusedLogins: turns.refusedLogins }));
    for (const { node, turns } of members) turns.heard(told.filter((peer) => peer.node !== node));
  };
  const wait = (ms: number) => (state.waited++, Promise.all(reads.slice(0, (3 * ms) / 2_500)).then(tell));
  const members = Array.from({ length: size }, (_, at) => {
    const node = `n${at + 1}`;
    const turns = new LoginTurns(`n${at + 1}`, now, wait);
    return { node, turns, read: readerOf(vault, { now, fellows: turns, secretId: async () => state.secretId }) };
  });
  const allRead = () => (tell(), Promise.all((reads = members.map(({ read }) => read("apps/db", { field: "word" })))));
  return { vault, state, allRead, logins: () => vault.calls.filter((call) => call === "login").length };
}

it.each([5, 7])(
  "%i members that read at once for three hours never lock the role, and take a new secret ID at once",
  async (size) => {
    const { vault, state, allRead, logins } = await cluster(size);
    let counted = 0;
    let lastAt = 0;
    for (; state.minutes <= 180; state.minutes += 4) {
      const before = logins();
      for (const answer of await allRead()) expect(answer).toMatch(/^Transient: .*A new secret ID is tried at once/);
      if (logins() === before) continue;
      counted = (state.minutes - lastAt > 15 ? 0 : counted) + logins() - before;
      lastAt = state.minutes;
      expect(counted).toBeLessThan(5);
    }
    state.secretId = vault.secretId;
    expect(await allRead()).toEqual(Array(size).fill("open"));
  },
);

it("four members cannot lock it, and wait for nobody", async () => {
  const { state, allRead, logins } = await cluster(4);
  await allRead();
  expect([logins(), state.waited]).toEqual([4, 0]);
});
