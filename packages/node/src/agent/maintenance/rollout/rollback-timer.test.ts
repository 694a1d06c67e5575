import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { DetachedCommands } from "./detached.ts";
import type { Command } from "./driver.ts";
import { openTimer } from "./rollback-timer.ts";

const { signal } = new AbortController();
const patiently = { timeout: 20_000, interval: 20 };

function arrange() {
  const folder = mkdtempSync(join(tmpdir(), "aether-timer-"));
  const commands = new DetachedCommands(join(folder, "commands"));
  onTestFinished(async () => {
    await Promise.all([commands.killAll(), new DetachedCommands(join(folder, "timers")).killAll()]);
    rmSync(folder, { recursive: true });
  });
  const file = join(folder, "went back");
  const wayBack: Command = { words: ["sh", "-c", 'echo "$WORD" | tee -a "$0"', file], environment: { WORD: "$(back)" } };
  // Each call stands for another process of the agent.
  return { folder, file, wayBack, commands, timer: () => openTimer(join(folder, "timers"), commands) };
}

it("fires once, kills an activation that hangs, and then cannot be disarmed", { timeout: 30_000 }, async () => {
  const { file, wayBack, commands, timer } = arrange();
  await commands.start("activation", { words: ["sleep", "25"] });
  await timer().arm("k", wayBack, 0);
  await expect.poll(() => timer().firing("k", signal), patiently).toBe("$(back)\n");
  expect((await commands.wait("activation", signal)).code).toBeNull();
  await timer().arm("k", wayBack, 0);
  expect([await timer().disarm("k"), await timer().firing("k", signal), readFileSync(file, "utf8")]).toEqual([
    false,
    "$(back)\n",
    "$(back)\n",
  ]);
});

it("keeps its first time when it is armed again, and stays disarmed", async () => {
  const { file, wayBack, timer } = arrange();
  await timer().arm("k", wayBack, 25_000);
  await timer().arm("k", wayBack, 0);
  // Another timer shows that one of 0 ms would have fired by now.
  const pass = async (key: string) => {
    await timer().arm(key, { words: ["true"] }, 100);
    await expect.poll(() => timer().firing(key, signal), patiently).toBe("");
  };
  await pass("first");
  expect(await timer().disarm("k")).toBe(true);
  await timer().arm("k", wayBack, 0);
  await pass("second");
  expect([existsSync(file), await timer().disarm("k"), await timer().disarm("unknown")]).toEqual([false, true, true]);
}, 30_000);

it("fires after the agent that armed it was killed with its process group", { timeout: 60_000 }, async () => {
  const { folder, wayBack, timer } = arrange();
  const timerModule = JSON.stringify(join(import.meta.dirname, "rollback-timer.ts"));
  const detached = JSON.stringify(join(import.meta.dirname, "detached.ts"));
  const program = `const [{ openTimer }, { DetachedCommands }] = [await import(${timerModule}), await import(${detached})];
    await openTimer("${folder}/timers", new DetachedCommands("${folder}/commands")).arm("k", ${JSON.stringify(wayBack)}, 300);
    process.kill(-process.pid, "SIGKILL");`;
  const agent = spawn(process.execPath, ["--input-type=module", "-e", program], { detached: true, stdio: "inherit" });
  expect(await once(agent, "exit")).toEqual([null, "SIGKILL"]);
  await expect.poll(() => timer().firing("k", signal), patiently).toBe("$(back)\n");
});
