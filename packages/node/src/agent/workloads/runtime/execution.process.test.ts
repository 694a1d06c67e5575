import { randomBytes } from "node:crypto";
import { existsSync } from "node:fs";
import { buffer, text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, it, onTestFinished } from "vitest";
import { execute } from "./execution.ts";
import { spawnAtTerminal, spawnWithScript } from "./terminal.ts";

const sh = (line: string) => ({ command: ["sh", "-c", line], environment: { PATH: "/usr/bin:/bin" }, cwd: "/" });
const terminal = { name: "vt100", columns: 90, rows: 30 };
const patient = { timeout: 20_000 };

it("passes any bytes, and keeps output that is read only after the exit", async () => {
  const bytes = randomBytes(10_000);
  const run = await execute(sh("cat; echo bad >&2; exit 7"));
  run.stdin.end(bytes);
  expect(await run.exited).toBe(7);
  expect([await buffer(run.stdout), await text(run.stderr)]).toEqual([bytes, "bad\n"]);
});

it("names a program that does not exist", async () => {
  await expect(execute({ ...sh(""), command: ["no-such"] })).rejects.toThrow("cannot run no-such");
});

it("says what to install when it has no way to open a terminal", async () => {
  await expect(execute({ ...sh(""), environment: { PATH: "/nowhere" }, terminal }, spawnWithScript)).rejects.toThrow(
    "util-linux",
  );
});

describe.each([
  ["node-pty", spawnAtTerminal],
  ["script", spawnWithScript],
])("a terminal by %s", (_name, holder) => {
  async function open(line: string) {
    const run = await execute({ ...sh(line), terminal }, holder);
    onTestFinished(() => run.kill());
    let screen = "";
    run.stdout.on("data", (data: Buffer) => (screen += data.toString()));
    return { run, screen: () => screen, shows: async (part: string) => await expect.poll(() => screen, patient).toContain(part) };
  }

  it("has a size, a name and Ctrl-C", async () => {
    const { run, shows } = await open('for i in $(seq 400); do echo "é $TERM $(stty size)"; sleep 0.1; done');
    await shows("é vt100 30 90");
    run.resize({ columns: 120, rows: 40 });
    await shows("40 120");
    run.stdin.write("\x03");
    expect(await run.exited).toBe(130);
  });

  it("is not inherited by other programs, and hangs up when killed", async () => {
    const { run, screen, shows } = await open("echo $$; exec sleep 60");
    await shows("\n");
    expect(await text((await execute(sh("ls -l /proc/self/fd"))).stdout)).not.toContain("ptmx");
    run.kill();
    await expect.poll(() => existsSync(`/proc/${screen().trim()}/cwd`), patient).toBe(false);
  });

  it("loses no output to a slow reader", async () => {
    const run = await execute({ ...sh("head -c 600000 /dev/zero"), terminal }, holder);
    await sleep(500);
    expect((await buffer(run.stdout)).length).toBe(600_000);
  });
});
