/** Root at work on an ordinary user's cluster. Needs root, and a checkout that others may read. */
import { spawn, spawnSync } from "node:child_process";
import { chownSync, lstatSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { builtCommand } from "../../testing/built-command.ts";
import { expectExit } from "../../testing/expect-exit.ts";
import { Operator, type Ended } from "../../testing/operator.ts";
import { exit } from "./failure.ts";

/** Of nobody in particular, and in no list of users. */
const owner = 54_321;
const isRoot = process.geteuid?.() === 0;
const canOthersRun = isRoot && spawnSync(process.execPath, [builtCommand, "--help"], { uid: owner, gid: owner }).status === 0;

describe.runIf(canOthersRun)("root", () => {
  const operator = new Operator("owned", '[cluster]\nname = "{name}"\nsize = 1\n\n[cloud]\nprovider = "local"\n');
  const asOwner = (...words: readonly string[]): Promise<Ended> =>
    new Promise((resolve) => {
      const env = { PATH: process.env["PATH"], HOME: operator.folder, AETHER_HOME: operator.home };
      const child = spawn(process.execPath, [builtCommand, ...words], { uid: owner, gid: owner, env });
      const text = { stdout: "", stderr: "" };
      child.stdout.on("data", (chunk: Buffer) => (text.stdout += chunk.toString()));
      child.stderr.on("data", (chunk: Buffer) => (text.stderr += chunk.toString()));
      child.once("close", (code, signal) => resolve({ code, signal, ...text }));
    });
  const uidsIn = (folder: string): ReadonlySet<number> =>
    new Set(
      readdirSync(folder, { recursive: true, encoding: "utf8" })
        .map((name) => lstatSync(join(folder, name), { throwIfNoEntry: false })?.uid)
        .filter((uid) => uid !== undefined),
    );
  const uidOfDaemon = (): number | undefined =>
    lstatSync(`/proc/${operator.instances()[0]?.process?.pid}`, { throwIfNoEntry: false })?.uid;

  beforeAll(async () => {
    for (const path of [operator.folder, operator.file]) chownSync(path, owner, owner);
    const made = await asOwner("cluster", "bootstrap", "--config", operator.file);
    if (made.code !== 0) throw new Error(made.stderr);
  });
  afterAll(() => operator.dispose());

  it("that stops and starts somebody's cluster does it as that somebody, who then goes on with it", async () => {
    const stopped = await operator.run("cluster", "stop");
    expect(stopped).toMatchObject({ code: exit.done, stderr: expect.stringContaining(`this runs as user ${owner}`) as string });
    expectExit(await operator.run("cluster", "start"), exit.done);
    expect([...uidsIn(operator.home)]).toEqual([owner]);
    expect(uidOfDaemon()).toBe(owner);
    for (const words of [
      ["setting", "set", "app/x", "1"],
      ["cluster", "stop"],
      ["cluster", "start"],
    ]) {
      const done = await asOwner(...words);
      expect(done.code, done.stderr).toBe(exit.done);
    }
  });
});
