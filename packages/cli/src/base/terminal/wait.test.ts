import { expect, it, onTestFinished, vi } from "vitest";
import { follow, stepProgress } from "./progress.ts";
import { commandShell, type Shell } from "./shell.ts";
import { waitFor, type Waiting } from "./wait.ts";

async function printedBy(command: (shell: Shell) => Promise<unknown>): Promise<string> {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "setInterval", "clearInterval", "performance"] });
  onTestFinished(() => void vi.useRealTimers());
  let printed = "";
  const shell = { errIsTerminal: false, err: (text: string) => void (printed += text) } as Shell;
  await Promise.all([commandShell.run(shell, command, shell), vi.advanceTimersByTimeAsync(60_000)]);
  return printed;
}

function waitSeconds(seconds: number, more: Partial<Waiting> = {}) {
  const readyAt = performance.now() + seconds * 1_000;
  return waitFor({ what: "n2 is on duty", withinMs: 30_000, ...more }, async () =>
    performance.now() < readyAt ? { waiting: "it joins", orElse: "late" } : { ready: "in time" },
  );
}

it.for([
  [1.5, ""],
  [9, "waiting until n2 is on duty: it joins\n"],
] as const)("a wait of %s s says once what it waits for, unless it is short", async ([seconds, line]) => {
  expect(await printedBy(() => waitSeconds(seconds))).toBe(line);
});

it("a wait speaks also while its first probe hangs", async () => {
  const probe = () => new Promise<{ ready: null }>((resolve) => void setTimeout(resolve, 5_000, { ready: null }));
  expect(await printedBy(() => waitFor({ what: "n2 answers", withinMs: 30_000 }, probe))).toBe("waiting until n2 answers\n");
});

it("a wait adds nothing to the progress that its command shows", async () => {
  expect(await printedBy((shell) => waitSeconds(9, { inform: follow(shell).inform }))).toBe("it joins\n");
});

it("a wait inside a step speaks in the step's line", async () => {
  const printed = await printedBy(async (shell) => {
    const steps = stepProgress(["join"], { ...shell, now: () => 0 });
    steps.begin(0);
    await waitSeconds(9);
    steps.done("n2");
  });
  expect(printed).toBe("[1/1] join … waiting until n2 is on duty: it joins\n[1/1] join … n2 (0.0 s)\n");
});

it("a wait whose time is over gives the result that its probe has left for that", async () => {
  await printedBy(async () => expect(await waitSeconds(40)).toBe("late"));
});
