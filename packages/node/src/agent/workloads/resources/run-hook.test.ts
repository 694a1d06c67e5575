import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { fillCommand } from "../runtime/references.ts";
import type { ExecRequest, Execution } from "../runtime/runtime.ts";
import { disposeTask, taskOf } from "../runtime/testing/task.ts";
import { runHook } from "./run-hook.ts";

it.each([
  ["echo bye ${instance:name}", null, "has passed: bye web-0"],
  ["echo no quorum >&2; exit 3", "exited with code 3", "exited with code 3: no quorum"],
  ["exec sleep 600", "took more than 1s", "took more than 1s"],
])("the hook %s ends with %s, and its output goes to the instance's log", async (script, fault, logged) => {
  const task = taskOf({ references: true });
  onTestFinished(() => disposeTask(task));
  const log = join(task.folder, "output.log");
  let exited: Promise<number> | undefined;
  const exec = async (_id: string, { command: [program = "", ...words] }: ExecRequest) => {
    const child = spawn(program, words);
    exited = once(child, "exit").then(([code]) => Number(code));
    const { stdin, stdout, stderr } = child;
    return { stdin, stdout, stderr, exited, kill: () => void child.kill("SIGKILL") } as unknown as Execution;
  };
  const hook = { name: "leave", command: ["sh", "-c", script], timeoutMs: fault?.startsWith("took") ? 1_000 : 60_000 };
  const node = { exec, fillCommand: async () => fillCommand(task, hook.command, {}), logFile: () => log };
  expect(await runHook(node, task, hook, new AbortController().signal)).toBe(fault);
  await exited;
  expect(readFileSync(log, "utf8")).toBe(`aether: the hook leave ${logged}\n`);
});
