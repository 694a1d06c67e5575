import { expect, it } from "vitest";
import { confirmLeftBehind, listStayingSnapshots } from "./left-behind.ts";

const leftBehind = [{ volume: "db.0.data", snapshot: "before-restore-0000000a", keptUntil: 0 }];

it.each([
  { inIsTerminal: true, yes: false, end: "not confirmed: nothing was changed" },
  { inIsTerminal: true, yes: true, end: "goes on" },
  { inIsTerminal: false, yes: false, end: expect.stringMatching(/restore can no longer be undone, and there is no terminal/) },
  { inIsTerminal: false, yes: true, end: "goes on" },
])("a migration that ends an undo warns, and with %j a no has this effect", async ({ inIsTerminal, yes, end }) => {
  const said: string[] = [];
  const shell = { inIsTerminal, err: (text: string) => void said.push(text), ask: () => Promise.resolve("n") };
  const ended = await confirmLeftBehind(shell, leftBehind, yes).then(
    () => "goes on",
    (error: Error) => error.message,
  );
  expect(ended).toEqual(end);
  expect(said).toEqual([expect.stringMatching(/^warning: the restore of db.0.data can be undone .*before-restore-0000000a/)]);
});

it("a migration names the snapshots of its instance's DRBD volumes", async () => {
  const volumes = [
    { id: "pc.0.root", driver: "drbd" },
    { id: "pc.0.data", driver: "qcow2" },
    { id: "pc.1.root", driver: "drbd" },
  ];
  const snapshots = ["monday", "tuesday"].map((name) => ({ name, at: 0, scheduled: false, consistency: "snapshot" }) as const);
  expect(await listStayingSnapshots(volumes, "pc.0", () => Promise.resolve({ snapshots }))).toEqual([
    "the snapshots of the DRBD volume pc.0.root stay on the node that took them: monday, tuesday",
  ]);
});
