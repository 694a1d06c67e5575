/** The part of container-start.ts that runs in the guest. Both ways take turns, and are timed to the container's first output. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, watch } from "node:fs";
import { containers, launcher, logOf, sh, taskNamed } from "@aether/node/agent/runtime/testing/in-guest/stage";
import { noInputs } from "@aether/node/agent/runtime/testing/task";
import { lowest, median } from "./statistics.ts";

const rounds = 9;
const times = { aether: [] as number[], "by hand": [] as number[] };
const alive = setInterval(() => undefined, 60_000);

// Round 0 warms up.
for (let round = 0; round <= rounds; round += 1) {
  const task = taskNamed(`round${round}`, { command: ["sh", "-c", "echo ready; sleep 600"] });
  await containers.prepare(task, new AbortController().signal);
  const ready = Promise.withResolvers<number>();
  const watcher = watch(task.folder, (_, file) => {
    if (file === "output.log" && logOf(task).includes("ready")) ready.resolve(performance.now());
  });
  let began = performance.now();
  await containers.start(task, noInputs);
  times.aether.push((await ready.promise) - began);
  watcher.close();
  const podman = `/proc/${launcher.locate(task).pid}`;
  const command = readFileSync(`${podman}/cmdline`, "utf8").split("\0").slice(0, -1);
  if (round === 0) console.log(`podman beside the container:\n${sh(`grep -E 'RssAnon|RssFile' ${podman}/status`)}`);
  await containers.stop(task, 0);
  sh(`podman rm --all; mkdir /sys/fs/cgroup/hand${round}`);

  began = performance.now();
  const child = spawn("sh", ["-c", `echo 0 >/sys/fs/cgroup/hand${round}/cgroup.procs; exec "$@"`, "sh", ...command]);
  await once(child.stdout, "data");
  times["by hand"].push(performance.now() - began);
  sh(`kill -9 $(cat '${task.folder}/container.pid')`);
  await once(child, "exit");
  await containers.remove(task);
}
clearInterval(alive);

for (const [way, [, ...ms]] of Object.entries(times))
  console.log(`${way}: lowest ${lowest(ms).toFixed(0)} ms, median ${median(ms).toFixed(0)} ms of ${rounds}`);
