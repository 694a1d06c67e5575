/** A stand-in for the guest agent runs the real script, on a folder that is laid out as a guest's /sys and /proc. */
import { spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { expect, it, onTestFinished } from "vitest";
import { refuseRawUse } from "./disk-in-use.ts";

interface Request {
  readonly execute: string;
  readonly arguments: { readonly id: number; readonly path: string; readonly arg: readonly string[] };
}

interface Guest {
  readonly swap?: string;
  readonly open?: string;
  readonly runsCommands?: boolean;
}

/** The disk "scratch" is vdb. It has the partition vdb1, which carries the logical volume dm-0. */
function layOutGuest(root: string, { swap = "vda2", open = "null" }: Guest): void {
  const folders = ["block/vda", "block/vdb/vdb1", "class/block/vdb/holders", "class/block/vdb1/holders/dm-0"];
  for (const folder of folders) mkdirSync(join(root, "sys", folder), { recursive: true });
  writeFileSync(join(root, "sys/block/vda/serial"), "root");
  writeFileSync(join(root, "sys/block/vdb/serial"), "scratch");
  mkdirSync(join(root, "proc/412/fd"), { recursive: true });
  symlinkSync(`/dev/${open}`, join(root, "proc/412/fd/3"));
  writeFileSync(join(root, "proc/swaps"), `Filename\t\tType\t\tSize\n/dev/${swap}     partition\t1020\n`);
}

async function checkDisk(guest: Guest): Promise<void> {
  const root = mkdtempSync(join(tmpdir(), "aether-guest-"));
  layOutGuest(root, guest);
  let exitcode: number | null = null;
  const answer = ({ execute, arguments: { id, path, arg } }: Request): object => {
    if (execute === "guest-sync") return { return: id };
    if (guest.runsCommands === false) return { error: { desc: "Command guest-exec has been disabled" } };
    if (execute === "guest-exec-status") return { return: { exited: true, exitcode } };
    exitcode = spawnSync(path, [...arg, root]).status;
    return { return: { pid: 7 } };
  };
  const server = createServer((socket) => {
    createInterface(socket).on("line", (line) => {
      const request = JSON.parse(line.slice(line.indexOf("{"))) as Request;
      socket.write(`${JSON.stringify(answer(request))}\n`);
    });
  });
  onTestFinished(() => {
    server.close();
    rmSync(root, { recursive: true, force: true });
  });
  await once(server.listen(join(root, "qga")), "listening");
  await refuseRawUse(root, "scratch");
}

it.each(["vdb", "vdb1", "dm-0"])("a disk stays while the guest swaps to %s, or a program has that open", async (device) => {
  await expect(checkDisk({ swap: device })).rejects.toThrow("the guest uses it as swap; run swapoff");
  await expect(checkDisk({ open: device })).rejects.toThrow("a program in the guest has it open");
});

it.each(["vda", "vdba", "dm-01"])("the use of %s does not hold another disk", async (device) => {
  await expect(checkDisk({ swap: device, open: device })).resolves.toBeUndefined();
});

it("a guest that runs no commands decides by itself", async () => {
  await expect(checkDisk({ swap: "vdb", runsCommands: false })).resolves.toBeUndefined();
});
