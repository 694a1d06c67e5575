/** `npm run bench -- hosts`: a bootstrap of three machines over ssh with 20 ms each way, in the lab of hosts. Needs root and python3. */
import { join } from "node:path";
import { HostsLab, labObstacle } from "@aether/cloud/internal/testing/hosts/lab";
import { operatorIn } from "../packages/cli/src/testing/hosts-operator.ts";
import { commitLine, machineLine } from "./machine.ts";
import { highest, lowest, median } from "./statistics.ts";
import { fixed, markdown } from "./markdown.ts";

const delayMs = 20;
const runs = 3;
const names = ["alpha", "beta", "gamma"];

const obstacle = labObstacle();
if (obstacle !== null) throw new Error(`no lab on this computer: ${obstacle}`);
const lab = await HostsLab.open(
  names.map((name) => ({ name })),
  delayMs,
);
const operator = operatorIn(
  lab,
  "bench",
  3,
  names.map((name) => `address = "${name}"\nlogin = "admin@${name}"`),
);

const aether = async (...words: readonly string[]): Promise<string> => (await operator.succeed(...words)).stderr;

async function measure(what: string): Promise<readonly string[]> {
  const seconds: number[] = [];
  for (let run = 0; run < runs; run++) {
    const began = performance.now();
    const steps = await aether("cluster", "bootstrap", "--config", operator.file);
    seconds.push((performance.now() - began) / 1000);
    if (run === 0) console.error(steps);
    await aether("cluster", "destroy", "--yes", "--volumes");
  }
  return [what, ...[lowest, median, highest].map((of) => `${fixed(of(seconds), 1)} s`)];
}

try {
  const connect = "TIMEFORMAT=%R; for _ in 1 2 3 4 5; do time : </dev/tcp/alpha/22; done 2>&1 | sort -n | head -n 1";
  const roundTripMs = Number(await lab.on("beta", `bash -c '${connect}'`)) * 1000;
  const sent = await measure("is packed and sent over the logins");
  await aether("cloud", "bundle", join(lab.folder, "aether.tar.gz"));
  for (const name of names) await lab.sh(`sh machine.sh ${name} run 'tar -xz -C /opt' <aether.tar.gz`);
  const there = await measure("is on the machines");
  console.log(`Commit ${commitLine()}, ${runs} runs, round trip ${fixed(roundTripMs, 0)} ms. Machine: ${machineLine()}.\n`);
  console.log(markdown([["the bundle", "lowest", "median", "highest"], there, sent]));
} finally {
  await operator.dispose();
  await lab.close();
}
