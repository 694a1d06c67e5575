import assert from "node:assert/strict";
import { textIn } from "@aether/system/internal/read-or-empty";
import { ProcessRuntime } from "../../process.ts";
import { noInputs } from "../task.ts";
import { exitOf, launch, launcher, MiB, taskNamed, untilMatch } from "./stage.ts";

export async function processLimits(): Promise<void> {
  const runtime = new ProcessRuntime(launcher);
  const running = (name: string, cpuMillis: number, script: string) =>
    taskNamed(name, {
      kind: "process",
      command: ["sh", "-c", script],
      resources: { cpuMillis, memoryBytes: 16 * MiB, diskBytes: 0 },
    });

  const hungry = running("memory", 1_000, "dd if=/dev/zero of=/dev/null bs=100M count=1; sleep 600");
  await launch(hungry, noInputs, runtime);
  assert.deepEqual(await exitOf(hungry, runtime), { code: 137, signal: "SIGKILL", oom: true });

  const busy = running("cpu", 200, "trap '' TERM; while :; do :; done");
  await launch(busy, noInputs, runtime);
  const [cgroup] = launcher.locate(busy).cgroups;
  assert.equal(textIn(`${cgroup}/cpu.max`), "20000 100000\n");
  await untilMatch(() => textIn(`${cgroup}/cpu.stat`), /nr_throttled [1-9]/);
  await runtime.stop(busy, 0);
  assert.equal((await exitOf(busy, runtime)).oom, false);
  await runtime.remove(busy);
  assert.equal(textIn(`${cgroup}/cpu.max`), "");
}
