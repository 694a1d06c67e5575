/** The holding program, with sockets in the place of QEMU and its guest agent. vm-snapshot.process.test.ts holds a real guest. */
import { once } from "node:events";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { expect, it, onTestFinished } from "vitest";
import { endLeftHold, heldMarker, whileHeld } from "./hold.ts";

const freeze = "guest-fsfreeze-freeze";
const thaw = "guest-fsfreeze-thaw";

function startMachine(refused?: string) {
  const runFolder = mkdtempSync(join(tmpdir(), "aether-hold-"));
  onTestFinished(() => rmSync(runFolder, { recursive: true }));
  const acts: string[] = [];
  const answer = (line: string): object => {
    const request = JSON.parse(line.slice(line.indexOf("{"))) as { execute: string; id?: number; arguments?: { id: number } };
    const isPaused = acts.lastIndexOf("stop") > acts.lastIndexOf("cont");
    if (request.execute === "qmp_capabilities") return { return: {}, id: request.id };
    if (request.execute === "guest-sync") return { return: request.arguments?.id };
    if (request.execute === "query-status") return { return: { status: isPaused ? "paused" : "running" } };
    if (request.execute === "query-chardev") return { return: [{ label: "qga", "frontend-open": true }] };
    acts.push(request.execute);
    return request.execute === refused ? { error: { desc: "busy\n" } } : { return: {} };
  };
  const serve = (socket: Socket) =>
    createInterface(socket)
      .on("error", () => undefined)
      .on("line", (line) => socket.write(`${JSON.stringify(answer(line))}\n`));
  for (const name of ["qmp", "qga"]) {
    const server = createServer(serve).listen(join(runFolder, name));
    onTestFinished(() => void server.close());
  }
  return { guest: { runFolder, cgroups: [] }, acts };
}

it("the work is done while the guest is frozen and stopped", async () => {
  const { guest, acts } = startMachine();
  expect(await whileHeld(guest, 60_000, async () => void acts.push("work"))).toMatchObject({ consistency: "quiesced" });
  expect(acts).toEqual([freeze, "stop", "work", "cont", thaw]);
});

it("a freeze that was refused is not thawed", async () => {
  const { guest, acts } = startMachine(freeze);
  expect(await whileHeld(guest, 60_000, async () => undefined)).toMatchObject({ why: "its guest agent refused: busy?" });
  expect(acts).toEqual([freeze, "stop", "cont"]);
});

it("work that takes too long fails, and the guest runs again", async () => {
  const { guest, acts } = startMachine();
  await expect(whileHeld(guest, 50, async (over) => void (await once(over, "abort")))).rejects.toThrow("raise max_pause");
  expect(acts).toEqual([freeze, "stop", "cont", thaw]);
});

it("a hold that a killed program has left is ended", async () => {
  const { guest, acts } = startMachine();
  acts.push("stop");
  writeFileSync(heldMarker(guest.runFolder), "frozen");
  await endLeftHold(guest);
  expect(acts).toEqual(["stop", "cont", thaw]);
  expect(existsSync(heldMarker(guest.runFolder))).toBe(false);
});
