import { expect, it, onTestFinished, vi } from "vitest";
import { follow, noteIfSlow, stepProgress, thinOut } from "./progress.ts";
import { whileAsking } from "./questions.ts";
import { commandShell, type Shell } from "./shell.ts";
import { waitFor, type Waiting } from "./wait.ts";

async function printedBy(command: (shell: Shell) => Promise<unknown>, errIsTerminal = false): Promise<string> {
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout", "setInterval", "clearInterval", "performance"] });
  onTestFinished(() => void vi.useRealTimers());
  let printed = "";
  const shell = { errIsTerminal, columns: 80, err: (text: string) => void (printed += text) } as Shell;
  await Promise.all([commandShell.run(shell, command, shell), vi.advanceTimersByTimeAsync(60_000)]);
  return printed;
}

function waitSeconds(seconds: number, more: Partial<Waiting> = {}) {
  const readyAt = performance.now() + seconds * 1_000;
  return waitFor({ what: "n2 is on duty", withinMs: 30_000, ...more }, async () =>
    performance.now() < readyAt ? { waiting: "it joins", orElse: "late" } : { ready: "in time" },
  );
}

const work = (seconds: number) => new Promise((resolve) => void setTimeout(resolve, seconds * 1_000));

function followWait(shell: Shell, seconds: number) {
  const progress = follow(shell);
  return waitSeconds(seconds, { inform: progress.inform }).finally(() => progress.end());
}

it.for([
  [1.5, ""],
  [4, "waiting until n2 is on duty: it joins\n"],
  [9, "waiting until n2 is on duty: it joins\nstill waiting (7 s in all)\n"],
] as const)("a wait of %s s says what it waits for, unless it is short", async ([seconds, line]) => {
  expect(await printedBy(() => waitSeconds(seconds))).toBe(line);
});

it("a wait speaks also while its first probe hangs", async () => {
  const probe = () => new Promise<{ ready: null }>((resolve) => void setTimeout(resolve, 5_000, { ready: null }));
  expect(await printedBy(() => waitFor({ what: "n2 answers", withinMs: 30_000 }, probe))).toBe("waiting until n2 answers\n");
});

it("a wait adds nothing to the progress that its command shows", async () => {
  expect(await printedBy((shell) => followWait(shell, 4))).toBe("it joins\n");
});

it("progress that does not change gets a line in a log every few seconds, and a count of seconds on a terminal", async () => {
  expect(await printedBy((shell) => followWait(shell, 12))).toBe(
    "it joins\nstill waiting (5 s in all)\nstill waiting (10 s in all)\n",
  );
  const drawn = await printedBy((shell) => followWait(shell, 3.5), true);
  expect(drawn.split("\r\u001B[2K")).toEqual(["", "it joins", "it joins (2 s so far)", "it joins (3 s so far)", ""]);
});

it.for([
  [1.5, ""],
  [8, "waiting for alpha\nstill waiting (7 s in all)\n"],
] as const)("one request of %s s says what it waits for, unless it is short", async ([seconds, printed]) => {
  expect(await printedBy((shell) => noteIfSlow(shell, "waiting for alpha", work(seconds)))).toBe(printed);
});

it("a step shows that it goes on during one long piece of work, and keeps its own words", async () => {
  const printed = await printedBy(async (shell) => {
    const steps = stepProgress(["install"], { ...shell, now: () => 0 });
    steps.begin(0);
    steps.inform("on alpha");
    await noteIfSlow(shell, "waiting for alpha", work(7));
    steps.done("n1");
  });
  expect(printed).toBe("[1/1] install … on alpha\n[1/1] install … on alpha (5 s so far)\n[1/1] install … n1 (0.0 s)\n");
});

it("no progress overwrites a question", async () => {
  expect(await printedBy((shell) => noteIfSlow(shell, "waiting for alpha", whileAsking(work(9))), true)).toBe("");
});

it("a wait inside a step speaks in the step's line", async () => {
  const printed = await printedBy(async (shell) => {
    const steps = stepProgress(["join"], { ...shell, now: () => 0 });
    steps.begin(0);
    await waitSeconds(6);
    steps.done("n2");
  });
  expect(printed).toBe("[1/1] join … waiting until n2 is on duty: it joins\n[1/1] join … n2 (0.0 s)\n");
});

it("a wait whose time is over gives the result that its probe has left for that", async () => {
  await printedBy(async () => expect(await waitSeconds(40)).toBe("late"));
});

it("a log gets no line for the short steps of a job, and one for a step that lasts", () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  let printed = "";
  const progress = follow({ err: (text) => void (printed += text), errIsTerminal: false, columns: 80 });
  const inform = thinOut(progress.inform);
  for (const step of ["opening", "reading", "checking", "copying", "copying", "copying"]) {
    inform(step);
    vi.advanceTimersByTime(500);
  }
  progress.end();
  expect(printed).toBe("opening\ncopying\n");
});
