import { Readable } from "node:stream";
import { expect, it } from "vitest";
import type { Api } from "../../base/context/api.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { confirmCompanions } from "./kept-companions.ts";

/** A script removes the kept copy of db.0.data, which has moved to n2 with db.0.wal. */
async function removeInScript(phase: string, contact: string, confirmed: readonly string[] = []) {
  const moved = (id: string, migration: string) => ({
    id,
    node: "n2",
    driver: "folder",
    spareCopy: { migration, phase, why: "it differs" },
  });
  const volumes = [moved("db.0.data", "first"), moved("db.0.wal", "first"), moved("web.0.data", "second")];
  const api = {
    call: async () => ({ agent: { contact } }),
    bytes: async () => Readable.from([Buffer.from(JSON.stringify({ index: 1, volumes }))]),
  } as unknown as Api;
  const printed: string[] = [];
  const script = { err: (text: string) => printed.push(text), inIsTerminal: false } as unknown as Shell;
  const consent = await confirmCompanions(api, script, "db.0.data", { migration: "first", node: "n1" }, confirmed);
  return { ...consent, printed };
}

it("a script is warned of each spare copy that goes too", async () => {
  expect(await removeInScript("verified", "reachable")).toEqual({
    companions: ["db.0.wal"],
    agreed: ["db.0.data"],
    printed: ["warning: the copy of db.0.wal goes too, because these volumes moved together\n"],
  });
});

it.each([
  ["disputed", "reachable", "it differs"],
  ["verified", "lost", "n2 does not answer"],
])("after a %s migration to a node that is %s, such a copy needs consent by name", async (phase, contact, doubt) => {
  await expect(removeInScript(phase, contact)).rejects.toMatchObject({
    hint: expect.stringContaining("--confirm-volume db.0.wal"),
  });
  const { printed, agreed } = await removeInScript(phase, contact, ["db.0.wal"]);
  expect(agreed).toEqual(["db.0.data", "db.0.wal"]);
  expect(printed.at(-1)).toContain(`the last good copy of db.0.wal: ${doubt}`);
});
