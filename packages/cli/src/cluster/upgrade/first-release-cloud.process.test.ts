/** Machines that commit 6fca4e5 has made at a vendor's fake reach the present version. `ssh` is a script that runs the command on their disks. */
import { existsSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { StatusView } from "../cluster/status.ts";
import { exit } from "../../base/terminal/failure.ts";
import { builtCommand } from "../../testing/built-command.ts";
import { CloudStage } from "../../testing/cloud-stage.ts";
import { aws, type Vendor } from "../../testing/cloud-vendors.ts";
import { expectExit } from "../../testing/expect-exit.ts";
import { installFirstRelease, makeFirstBundle, makeTestBundle } from "../../testing/releases.ts";
import { version } from "../../version.ts";

const tools = mkdtempSync(join(tmpdir(), "aether-login-"));
const script = (name: string, text: string): void => writeFileSync(join(tools, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });

describe("a cluster of commit 6fca4e5 in a cloud", { timeout: 240_000 }, () => {
  let stage: CloudStage<Vendor>;
  let systemd: NodeJS.Timeout;
  let file = "";
  const upgrade = (...words: string[]) => {
    for (const { address, root } of stage.room.machines.values())
      if (!existsSync(join(tools, address))) symlinkSync(root, join(tools, address));
    return stage.operator.begin(["cluster", "upgrade", "--yes", "--to", file, ...words], {
      PATH: `${tools}:${process.env["PATH"]}`,
    }).ended;
  };
  const members = async () =>
    (await stage.operator.json<StatusView>("cluster", "status")).members.map((one) => `${one.version} ${one.duty}`);

  beforeAll(async () => {
    const first = installFirstRelease(join(tools, "first"));
    stage = await CloudStage.open("prod", 1, aws, undefined, await makeFirstBundle(tools, first.daemon));
    ({ file } = await makeTestBundle(tools, version));
    script("ssh", `while [ "$1" != -- ]; do shift; done\nAETHER_ROOT='${tools}'/\${2#*@} exec sh -c "$3"`);
    script("id", "echo 0");
    script("systemctl", '[ "$*" = "restart aetherd.service" ] && : >"$AETHER_ROOT/restart"');
    systemd = setInterval(() => {
      for (const machine of stage.room.machines.values()) {
        if (!existsSync(join(machine.root, "restart"))) continue;
        rmSync(join(machine.root, "restart"));
        void machine.stop("graceful").then(() => machine.start());
      }
    }, 100);
    writeFileSync(stage.operator.file, readFileSync(stage.operator.file, "utf8").replace(/^heal_after = .*$/m, ""));
    stage.operator.command = first.command;
    const made = await stage.bootstrap();
    stage.operator.command = builtCommand;
    expect(made.code, made.stderr).toBe(exit.done);
  });
  afterAll(async () => {
    clearInterval(systemd);
    await stage?.dispose();
    rmSync(tools, { recursive: true, force: true });
  });

  it("is found as it is by today's bootstrap", async () => {
    const again = await stage.bootstrap();
    expect(again.code, again.stderr).toBe(exit.done);
    expect(stage.vendor.living()).toHaveLength(1);
  });

  it("is upgraded over a login", async () => {
    expect(await upgrade()).toMatchObject({ code: exit.rejected, stderr: expect.stringContaining("--login USER") });
    const ended = await upgrade("--login", "root");
    expect(ended.code, ended.stderr).toBe(exit.done);
    await expect.poll(members).toEqual([`${version} on-duty`]);
  });

  it("gives no entries to a new machine of the old bundle once it is finalized, until that is upgraded too", async () => {
    expectExit(await stage.run("cluster", "upgrade", "--yes", "--finalize"), exit.done);
    await stage.run("cluster", "scale", "--nodes", "2", "--timeout", "1s");
    const logs = () => [...stage.room.machines.values()].map(({ logFile }) => readFileSync(logFile, "utf8")).join("");
    await expect.poll(logs, { timeout: 60_000, interval: 500 }).toContain("peer-too-old");
    await expect.poll(members).toContain("0.1.0 joining");
    const ended = await upgrade("--login", "root");
    expect(ended.code, ended.stderr).toBe(exit.done);
    await expect.poll(members).toEqual([1, 2].map(() => `${version} on-duty`));
  });
});
