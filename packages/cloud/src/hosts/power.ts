/** Switches a host by its `power_command`, in the words of `ipmitool chassis power`. */
import { millis } from "effect/Duration";
import type { Host } from "@aether/core/internal/config/hosts-settings";
import { lastWords, startProgram, type Environment } from "@aether/system/internal/start-program";
import { CloudFailure } from "../contract/failure.ts";
import { systemClock } from "../contract/clock.ts";
import { pollUntil } from "../contract/polling.ts";
import { asAnswer, fault } from "./failure.ts";
import type { Logins } from "./logins.ts";

const commandMs = 60_000;
/** The firmware of a server takes minutes. */
const wait = { everyMs: 500, withinMs: 600_000 };

async function runCommand({ name, powerCommand }: Host, word: string, env: Environment): Promise<string> {
  const op = `power ${word} of ${name}`;
  if (powerCommand === null) throw fault({ _tag: "Unsupported", capability: "compute", op, message: "it has no power_command" });
  const program = startProgram("sh", ["-c", `${powerCommand} ${word}`], env);
  program.child.stdin.end();
  const ended = await program.within(commandMs, program.ended);
  if (ended.code !== 0) throw fault({ _tag: "Transient", maybeApplied: true, op, message: lastWords(ended) });
  return ended.out;
}

export async function isOn(host: Host, env: Environment): Promise<boolean> {
  const word = /\b(on|off)$/.exec((await runCommand(host, "status", env)).trim().toLowerCase())?.[1];
  if (word !== undefined) return word === "on";
  throw fault({ _tag: "Protocol", op: `power status of ${host.name}`, message: "its output ends in neither on nor off" });
}

/** Resolves when the host is seen off, or on and taking logins. */
export async function setHostPower(
  host: Host,
  word: "on" | "soft" | "off",
  { env, logins }: { readonly env: Environment; readonly logins: Logins },
  signal: AbortSignal,
): Promise<void> {
  const wanted = word === "on";
  if ((await isOn(host, env)) === wanted) return;
  await runCommand(host, word, env);
  const done = await pollUntil(systemClock, wait, signal, async () => {
    await logins.reset(host);
    if (!wanted || host.login === null) return (await isOn(host, env)) === wanted || null;
    // A machine that boots may refuse users for a while.
    return (await logins.run(host, "log in", ":").catch(asAnswer)) instanceof CloudFailure ? null : true;
  });
  if (done !== null) return;
  const message = `it ${wanted ? "takes no login" : "is still on"} after ${wait.withinMs / 60_000} minutes`;
  throw fault({ _tag: "Deadline", waitedFor: millis(wait.withinMs), op: `power ${word} of ${host.name}`, message });
}
