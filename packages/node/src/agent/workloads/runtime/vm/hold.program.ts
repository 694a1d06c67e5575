/**
 * Holds a QEMU guest still, and releases it whatever becomes of the agent. It runs in the machine's run folder, with its settings as JSON.
 * It prints `{why}` when the guest stands still, and waits for the end of its input, a signal or `maxPauseMs`. Then it prints `{end,
 * pauseMs}`, and thaws. The file `held` exists from before the freeze until the thaw.
 */
export interface HoldSettings {
  /** Without it the program only ends a hold that was left. */
  readonly maxPauseMs?: number;
  readonly answerMs: number;
  readonly releaseMs: number;
}

export interface Line {
  readonly why?: string;
  /** Only with "input" has the guest stood still until the work was done. */
  readonly end?: "input" | "late" | "signal" | "fault";
  readonly pauseMs?: number;
}

/** The sockets of QEMU's monitor and of the guest agent. */
type Peer = "qmp" | "qga";
type End = NonNullable<Line["end"]>;

interface Answer<Result> {
  readonly return: Result;
  readonly error?: { readonly desc: unknown };
}

const fs = process.getBuiltinModule("node:fs");
const net = process.getBuiltinModule("node:net");
const { randomInt } = process.getBuiltinModule("node:crypto");
const { setTimeout: sleep } = process.getBuiltinModule("node:timers/promises");
const { maxPauseMs, answerMs, releaseMs } = JSON.parse(process.argv[1]!) as HoldSettings;

// An agent that has died must not keep the program from thawing.
process.stdout.on("error", () => undefined);
const ended = new Promise<End>((resolve) => {
  process.stdin.on("error", () => resolve("signal"));
  process.stdin.on("end", () => resolve("input")).resume();
  for (const signal of ["SIGTERM", "SIGINT", "SIGHUP"]) process.on(signal, () => resolve("signal"));
});

hold().then(
  () => process.exit(0),
  () => process.exit(1),
);

async function hold(): Promise<void> {
  if (fs.existsSync("held")) await resume().then(thaw);
  if (maxPauseMs === undefined || (await readStatus()) !== "running") return;
  fs.writeFileSync("held", "");
  let pausedAt = 0;
  let end: End = "fault";
  try {
    const why = await freeze();
    pausedAt = performance.now();
    if ((await ask("qmp", "stop")).error) return;
    report(why === undefined ? {} : { why });
    end = await Promise.race([ended, sleep<End>(maxPauseMs, "late")]);
  } finally {
    const wasStillPaused = await resume();
    report({ end: wasStillPaused ? end : "fault", pauseMs: Math.round(performance.now() - pausedAt) });
    await thaw();
  }
}

/** Resolves with the reason if the guest's file systems are not known to be frozen. */
async function freeze(): Promise<string | undefined> {
  const devices = (await ask<{ label: string; "frontend-open": boolean }[]>("qmp", "query-chardev")).return;
  if (!devices.some((device) => device.label === "qga" && device["frontend-open"])) return "no guest agent runs in it";
  fs.writeFileSync("held", "frozen");
  const answer = await ask("qga", "guest-fsfreeze-freeze").catch(() => null);
  // A freeze that got no answer may still take effect, so it is thawed too.
  if (answer === null) return "its guest agent did not answer";
  if (!answer.error) return undefined;
  // A refusal may mean that somebody else has frozen the guest, so nothing is thawed.
  fs.writeFileSync("held", "");
  const reason = String(answer.error.desc).slice(0, 200);
  return `its guest agent refused: ${reason.replaceAll(/[^ -~]/g, "?")}`;
}

/** Resolves with whether the guest was paused. */
async function resume(): Promise<boolean> {
  const isPaused = (await readStatus()) === "paused";
  if (isPaused) await ask("qmp", "cont", releaseMs);
  return isPaused;
}

async function thaw(): Promise<void> {
  if (fs.readFileSync("held", "utf8") === "frozen") await ask("qga", "guest-fsfreeze-thaw", releaseMs);
  fs.rmSync("held");
}

async function readStatus(): Promise<string> {
  return (await ask<{ status: string }>("qmp", "query-status", releaseMs)).return.status;
}

function report(line: Line): void {
  process.stdout.write(`${JSON.stringify(line)}\n`);
}

/** Asks again until `patienceMs` have passed, unless the machine has ended. */
async function ask<Result>(peer: Peer, execute: string, patienceMs = answerMs): Promise<Answer<Result>> {
  const deadline = performance.now() + patienceMs;
  for (;;) {
    try {
      return await askOnce(peer, execute);
    } catch (error) {
      const { code } = error as NodeJS.ErrnoException;
      if (code === "ENOENT" || code === "ECONNREFUSED" || performance.now() > deadline) throw error;
    }
    await sleep(100);
  }
}

/** The guest is not trusted: its answers are bounded in time and size. */
function askOnce<Result>(peer: Peer, execute: string): Promise<Answer<Result>> {
  const { promise, resolve, reject } = Promise.withResolvers<Answer<Result>>();
  const socket = net.connect(peer);
  const timer = setTimeout(() => socket.destroy(), answerMs);
  socket.on("error", reject).on("close", () => {
    clearTimeout(timer);
    reject(new Error("no answer"));
  });
  const send = (message: object) => socket.write(`${JSON.stringify(message)}\n`);

  // An earlier client may have left half a request, which the byte 0xFF clears, and answers, which come before the one with this id.
  const id = randomInt(2 ** 40, 2 ** 41);
  if (peer === "qga") socket.write("\xff", "latin1");
  send(peer === "qga" ? { execute: "guest-sync", arguments: { id } } : { execute: "qmp_capabilities", id });

  let isInSync = false;
  const takeLine = (line: string): void => {
    if (!isInSync) {
      isInSync = line.includes(String(id));
      if (isInSync) send({ execute });
    } else if (/^\{"(return|error)"/.test(line)) {
      try {
        resolve(JSON.parse(line) as Answer<Result>);
        socket.destroy();
      } catch {
        // A line that is no JSON is no answer.
      }
    }
  };
  let unfinished = "";
  socket.setEncoding("utf8").on("data", (text: string) => {
    const lines = (unfinished + text).split("\n");
    unfinished = lines.pop()!.slice(-65_536);
    for (const line of lines) takeLine(line);
  });
  return promise;
}
