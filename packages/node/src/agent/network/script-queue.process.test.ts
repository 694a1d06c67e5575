import { expect, it, vi } from "vitest";
import { failureMessage } from "../workloads/runtime/tool.ts";
import { Programs } from "./programs.ts";
import { ScriptQueue } from "./script-queue.ts";

it("scripts that wait share a shell, and each fails alone", async () => {
  const host = new Programs();
  const run = vi.spyOn(host, "run");
  const queue = new ScriptQueue(host);
  const scripts = ["true", "echo fine", "printf 'no such device' >&2; false; true", "exit 3", "cat <<'END'\nfine\nEND"];
  const failures = await Promise.all(scripts.map((script) => failureMessage(queue.run(script))));
  expect(failures).toEqual([null, null, "no such device", "a command has ended with 3", null]);
  expect(run).toHaveBeenCalledTimes(1);
});

it("a shell that cannot run fails its scripts, and the queue goes on", async () => {
  const queue = new ScriptQueue(new Programs(["false"]));
  for (const script of ["true", "true"]) await expect(queue.run(script)).rejects.toThrow("false failed");
});
