import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { isMountPoint } from "@aether/system/internal/mounts";
import { canMount, mountShare } from "../testing/bind-mount.ts";
import { mountDataDisk } from "./data-disk.ts";

describe.skipIf(!canMount)("the folder of a member's agent", () => {
  function makeHost() {
    const root = fs.mkdtempSync(join(tmpdir(), "aether-host-"));
    onTestFinished(() => fs.rmSync(root, { recursive: true }));
    const member = join(root, "aether");
    const agent = join(root, "aetherd-agent");
    for (const folder of [member, agent]) fs.mkdirSync(folder);
    return { member, agent };
  }

  it("lies on the disk that is mounted for the member, also after a boot", async () => {
    const { member, agent } = makeHost();
    const { share: disk } = mountShare(member);
    const program = join(import.meta.dirname, "../aetherd.ts");
    const daemon = spawn(process.execPath, [program, "agent", "--member", member], {
      env: { PATH: process.env["PATH"], STATE_DIRECTORY: agent },
    });
    await expect
      .poll(() => isMountPoint(agent))
      .toBe(true)
      .finally(() => daemon.kill("SIGKILL"));
    await once(daemon, "close");
    fs.mkdirSync(join(agent, "volumes"));
    expect(fs.existsSync(join(disk, "agent/volumes"))).toBe(true);
    expect(spawnSync("umount", [agent]).status).toBe(0);
    await mountDataDisk(member, agent);
    expect(fs.existsSync(join(agent, "volumes"))).toBe(true);
  });

  it("stays where it is if it has data, or the member has no disk", async () => {
    const { member, agent } = makeHost();
    await mountDataDisk(member, agent);
    fs.mkdirSync(join(agent, "volumes"));
    mountShare(member);
    await mountDataDisk(member, agent);
    expect([fs.readdirSync(agent), fs.readdirSync(member)]).toEqual([["volumes"], ["film"]]);
  });

  it("is not taken from a link that the member's user has made", async () => {
    const { member, agent } = makeHost();
    fs.symlinkSync(tmpdir(), join(member, "agent"));
    await expect(mountDataDisk(member, agent)).rejects.toThrow("is no folder of root");
  });
});
