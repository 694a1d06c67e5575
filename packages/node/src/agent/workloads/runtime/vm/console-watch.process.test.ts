import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { expect, it, onTestFinished } from "vitest";
import { seedLine, withConsoleWatch } from "./console-watch.ts";

/** `script` stands in for the engine. */
function start(script: string, seedMs: number | null = null) {
  const cwd = mkdtempSync(join(tmpdir(), "aether-console-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  const [program = "", ...words] = withConsoleWatch(["sh", "-c", script], { seedMs, quietMs: 50 });
  const child = spawn(program, words, { cwd, timeout: 60_000 });
  const exited = once(child, "exit");
  return { cwd, result: async () => ({ log: await text(child.stdout), code: (await exited)[0] as unknown }) };
}

it.each([
  "[    4.123668] reboot: Power off not available: System halted instead",
  "reboot: System halted",
  "[ 2.1] reboot: Power down",
])("ends an engine that lives on after %j", async (line) => {
  expect(await start(`printf '${line}\\r\\n'; exec sleep 100`).result()).toEqual({ log: `${line}\r\n`, code: 0 });
});

it("leaves a guest alone that has read its seed and only quotes such a line, and passes the engine's exit code on", async () => {
  const script = `printf '${seedLine}\\nreboot: Power down\\nsaw reboot: Power down\\n'; sleep 1.5; exit 3`;
  expect(await start(script, 1_000).result()).toMatchObject({ code: 3 });
});

it("fails a machine that never reads its seed, and names what it needs", async () => {
  const { log, code } = await start("exec sleep 100", 50).result();
  expect(log).toMatch(/CONFIG_ISO9660_FS.*\naether: exit code 125\n$/);
  expect(code).toBe(0);
});

it.each([
  [2, false],
  [20, true],
])("reads %i MiB of console while the log takes nothing, and keeps the last line", async (mib, isCut) => {
  const { cwd, result } = start(`head -c ${mib}M /dev/zero; echo 'läst'; : >written`);
  await expect.poll(() => existsSync(join(cwd, "written")), { timeout: 30_000 }).toBe(true);
  const { log } = await result();
  expect([log.slice(-5), log.includes("lines are lost"), log.length < mib * 2 ** 20]).toEqual(["läst\n", isCut, isCut]);
});
