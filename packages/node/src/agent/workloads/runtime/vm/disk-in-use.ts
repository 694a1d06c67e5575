/** Asks a Linux guest whether it uses a disk without a mount. The guest agent has no command for that, so it runs a script. */
import { setTimeout as sleep } from "node:timers/promises";
import { isRecord } from "@aether/core/internal/kernel/json";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { askGuestAgent, GuestRefusal } from "./qmp.ts";

const script = embed(import.meta.url, "./guest/disk-in-use.sh");

/** By the script's exit code. */
const refusals = new Map<unknown, string>([
  [10, "the guest uses it as swap; run swapoff there"],
  [11, "a program in the guest has it open as a raw device; stop that program"],
]);

const timesMs = { script: 30_000, poll: 100 };

export async function refuseRawUse(runFolder: string, serial: string): Promise<void> {
  const exitCode = await runScript(runFolder, serial).catch((error: unknown) => {
    // Windows has no /bin/sh, and some distributions forbid guest-exec. Such a guest could otherwise never give up a disk.
    if (error instanceof GuestRefusal && error.command === "guest-exec") return 0;
    throw new Error("the guest agent does not say whether it is in use; --force detaches it all the same", { cause: error });
  });
  const refusal = refusals.get(exitCode);
  if (refusal !== undefined) throw new Error(refusal);
}

async function runScript(runFolder: string, serial: string): Promise<unknown> {
  const signal = AbortSignal.timeout(timesMs.script);
  const started = await askGuestAgent(runFolder, "guest-exec", { path: "/bin/sh", arg: ["-c", script, "sh", serial] }, signal);
  const pid = isRecord(started) ? started["pid"] : undefined;
  for (;;) {
    const status = await askGuestAgent(runFolder, "guest-exec-status", { pid }, signal);
    if (isRecord(status) && status["exited"] === true) return status["exitcode"];
    await sleep(timesMs.poll, undefined, { signal });
  }
}
