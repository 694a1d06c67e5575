/** A cloud cluster of 0.7.0, the last release that needed a web server for its program. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { builtCommand } from "../../testing/built-command.ts";
import { CloudStage } from "../../testing/cloud-stage.ts";
import { aws } from "../../testing/cloud-vendors.ts";
import { expectExit } from "../../testing/expect-exit.ts";
import { seventhFixture } from "../../testing/release-fixtures.ts";
import { installRelease, makeBareBundle, makeTestBundle } from "../../testing/releases.ts";
import { version } from "../../version.ts";

it(
  "an upgraded cluster drops its bundle_url, its next machine gets the program and a login, and it outlives its journal",
  { timeout: 240_000 },
  async () => {
    const folder = mkdtempSync(join(tmpdir(), "aether-drop-"));
    onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
    const released = installRelease(seventhFixture, join(folder, "released"));
    const stage = await CloudStage.open("prod", 1, aws, undefined, await makeBareBundle(folder, released.daemon));
    onTestFinished(() => stage.dispose());
    const { operator } = stage;
    operator.command = released.command;
    expectExit(await stage.bootstrap(), 0);
    operator.command = builtCommand;

    const { AETHER_BUNDLE_URL: _url, ...env } = stage.env;
    const run = (...words: readonly string[]) => operator.begin(words, env).ended;
    const { file, release } = await makeTestBundle(folder, version);
    expectExit(await run("cluster", "upgrade", "--yes", "--to", file), 0);
    expectExit(await run("cluster", "upgrade", "--yes", "--finalize"), 0);
    writeFileSync(operator.file, readFileSync(operator.file, "utf8").replace("[cloud]\n", "[cloud]\nagent_login = true\n"));
    expectExit(await run("cluster", "apply", operator.file, "--yes"), 0);
    expectExit(await run("cluster", "scale", "--agents", "1", "--timeout", "60s"), 0);
    expect((await run("node", "ssh", "a1", "--", "cat", "/opt/aether/release.json")).stdout).toContain(release.id);
    expect(await run("node", "ssh", "n1")).toMatchObject({ code: 4, stderr: expect.stringContaining("has no login for Aether") });

    // The members have the program only for their own processor.
    const otherSize = process.arch === "arm64" ? "t3.medium" : "t4g.large";
    const text = readFileSync(operator.file, "utf8");
    writeFileSync(operator.file, text.replace(/^instance_type.*$/m, `instance_type = "${otherSize}"`));
    expect((await run("cluster", "apply", operator.file, "--dry-run")).stderr).toContain(`the bundle is for ${process.arch}`);

    const endpoint = operator.journal().identity?.nodes[0]?.machine?.dial ?? "";
    writeFileSync(join(folder, "secret"), env["AETHER_SECRET_CLUSTER_SECRET"] ?? "");
    rmSync(operator.home, { recursive: true });
    expectExit(await run("cluster", "attach", "--secret-file", join(folder, "secret"), "--endpoint", endpoint), 0);
    writeFileSync(operator.file, (await run("cluster", "export")).stdout);
    expect.soft((await run("cluster", "apply", operator.file, "--dry-run")).stdout).toContain("has all that");
    expect.soft((await run("cloud", "orphans")).stdout).toContain("no orphans");
    expect(stage.vendor.living()).toHaveLength(2);
    expectExit(await run("cluster", "destroy", "--yes", "--volumes"), 0);
    expect(stage.vendor.living()).toEqual([]);
  },
);
