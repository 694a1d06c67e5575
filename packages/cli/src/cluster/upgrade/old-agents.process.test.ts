/** An agent of release 0.5.0, on a machine at a vendor's fake. `ssh` is a script that runs the command on that machine's disk. */
import { existsSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import type { NodeAnswer } from "../../base/context/api.ts";
import { exit } from "../../base/terminal/failure.ts";
import { builtCommand } from "../../testing/built-command.ts";
import { CloudStage } from "../../testing/cloud-stage.ts";
import { aws } from "../../testing/cloud-vendors.ts";
import { expectExit } from "../../testing/expect-exit.ts";
import { fifthFixture as previous } from "../../testing/release-fixtures.ts";
import { installRelease, makeFirstBundle, makeTestBundle } from "../../testing/releases.ts";

it(
  `a provider's agent of ${previous.version} is upgraded over a login, and then takes orders`,
  { timeout: 400_000 },
  async () => {
    const tools = mkdtempSync(join(tmpdir(), "aether-login-"));
    onTestFinished(() => rmSync(tools, { recursive: true, force: true }));
    const old = installRelease(previous, join(tools, "previous"));
    const stage = await CloudStage.open("prod", 1, aws, undefined, await makeFirstBundle(tools, old.daemon));
    onTestFinished(() => stage.dispose());
    stage.operator.command = old.command;
    expectExit(await stage.bootstrap(), exit.done);
    expectExit(await stage.run("cluster", "scale", "--agents", "1", "--timeout", "90s"), exit.done);
    stage.operator.command = builtCommand;

    // The agent's machine was made last.
    const machine = [...stage.room.machines.values()].at(-1)!;
    const script = (name: string, text: string): void =>
      writeFileSync(join(tools, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
    script(
      "ssh",
      `while [ "$1" != -- ]; do shift; done\n[ $2 = root@${machine.address} ] && AETHER_ROOT='${machine.root}' exec sh -c "$3"`,
    );
    script("id", "echo 0");
    script(
      "systemctl",
      'case $* in cat*) cat "$AETHER_ROOT/etc/systemd/system/$2";; restart*.service) : >"$AETHER_ROOT/restart";; esac',
    );
    const systemd = setInterval(() => {
      if (!existsSync(join(machine.root, "restart"))) return;
      rmSync(join(machine.root, "restart"));
      void machine.stop("graceful").then(() => machine.start());
    }, 100);
    onTestFinished(() => clearInterval(systemd));
    const upgrade = async (...words: readonly string[]): Promise<string> => {
      const env = { ...stage.env, PATH: `${tools}:${process.env["PATH"]}` };
      const ended = await stage.operator.begin(["cluster", "upgrade", "--yes", ...words], env).ended;
      expectExit(ended, exit.done);
      return ended.stdout;
    };
    const agentVersion = async () => (await stage.json<NodeAnswer>("node", "show", "a1")).agent?.version;

    expect(await upgrade("--to", (await makeTestBundle(tools, "91.0.0")).file)).toContain("--finalize, then run this again");
    expect(await upgrade("--finalize")).toContain("next: aether cluster upgrade --to 91.0.0");
    expect(await upgrade("--to", "91.0.0")).toMatch(/the agent of a1 .*\n.*aether cluster upgrade --login USER/);
    await upgrade("--to", "91.0.0", "--login", "root");
    expect([await agentVersion(), readdirSync(join(machine.root, "opt"))]).toEqual(["91.0.0", ["aether"]]);
    await upgrade("--to", (await makeTestBundle(tools, "92.0.0")).file);
    expect(await agentVersion()).toBe("92.0.0");
  },
);
