/**
 * `npm run bench -- rehearsal`: how long it takes to rehearse the loss of each of 50 nodes, and the longest turn in which a member would do
 * nothing else. The world is in memory and the nodes bid at once, so a real request takes one round of bids more.
 */
import { GiB } from "../packages/core/src/workloads/spec/testing/specs.ts";
import { Rack } from "../packages/node/src/fencing/fence/testing/rack.ts";
import { rehearseOn } from "../packages/node/src/monitoring/rehearsal/testing/rehearse-on.ts";
import { commitLine, machineLine } from "./machine.ts";

const nodes = Array.from({ length: 50 }, (_, n) => `a${n}`);
const data = { name: "data", path: "data", sizeBytes: GiB, driver: "folder" } as const;

const rack = new Rack(...nodes);
for (const node of nodes) rack.wire(node);
for (let n = 0; n < 100; n++) {
  rack.declare(`web${n}`, { replicas: 5 });
  rack.declare(`worker${n}`, { replicas: 3 });
  rack.declare(`clock${n}`, {}, { singleton: true });
  rack.declare(`db${n}`, {}, { volumes: [data] });
}
await rack.pass(5_000);
console.log(`${commitLine()}\n${machineLine()}\n${nodes.length} nodes, ${rack.won.length} instances`);

for (let round = 1; round <= 5; round++) {
  const turnEnds = [performance.now()];
  const endTurn = async (): Promise<void> => void turnEnds.push(performance.now());
  const cpuBefore = process.cpuUsage();
  const { losses, untried } = await rehearseOn(rack, [], endTurn);
  await endTurn();
  const cpuMs = process.cpuUsage(cpuBefore).user / 1_000;
  const hasUnknown = losses.some(({ outcomes }) => outcomes.some(({ verdict }) => verdict === "unknown"));
  if (untried.length > 0 || hasUnknown) throw new Error("a limit has ended the rehearsal");
  const turnsMs = turnEnds.slice(1).map((end, at) => end - turnEnds[at]!);
  const totalMs = turnsMs.reduce((sum, ms) => sum + ms);
  console.log(
    `round ${round}: ${totalMs.toFixed(0)} ms, CPU ${cpuMs.toFixed(0)} ms, longest turn ${Math.max(...turnsMs).toFixed(0)} ms`,
  );
}
