/**
 * `npm run bench -- compose [--rounds N] [--build NAME=FILE]…`: how long a Compose project takes until it serves, and until it serves a new
 * image, beside Compose and Swarm. Each has a machine with Docker in the lab of hosts, and they take turns. Needs root.
 */
import { dirname, join } from "node:path";
import { HostsLab, labObstacle } from "@aether/cloud/internal/testing/hosts/lab";
import { serveImages } from "../../packages/cli/src/journey/testing/rented/registry.ts";
import { builtCommand } from "../../packages/cli/src/testing/built-command.ts";
import { operatorIn } from "../../packages/cli/src/testing/hosts-operator.ts";
import { commitLine, machineLine } from "../machine.ts";
import { fixed, markdown } from "../markdown.ts";
import { parseBench } from "../options.ts";
import { highest, lowest, median } from "../statistics.ts";
import { aether, compose, swarm, type Contender, type Machine } from "./contenders.ts";
import { buildImages, type Project } from "./project.ts";

const columns = ["new project serves", "its command ends", "new image serves", "its command ends"];

const machineAt = (place: number): Machine => ({ name: `host${place}`, address: `192.0.2.${11 + place}` });

/** The seconds until the page is that of the project's tag, and until the command ends. */
function timeDeployment(lab: HostsLab, contender: Contender, project: Project): Promise<readonly number[]> {
  const visit = `busybox timeout 1 busybox wget -q -O - http://${contender.machine.address}:${project.port}/ 2>/dev/null`;
  const beganAt = performance.now();
  const served = lab.sh(`timeout 40 sh -c 'until [ "$(${visit})" = ${project.tag} ]; do sleep 0.05; done'`);
  return Promise.all([served, contender.deploy(project)].map((work) => work.then(() => (performance.now() - beganAt) / 1_000)));
}

/** One time for each column. */
async function timeRound(lab: HostsLab, contender: Contender, round: number): Promise<readonly number[]> {
  const project: Project = { name: `shop${round}`, port: 8100 + round, tag: "one" };
  try {
    const first = await timeDeployment(lab, contender, project);
    const update = await timeDeployment(lab, contender, { ...project, tag: "two" });
    return [...first, ...update];
  } finally {
    await contender.remove(project);
    await lab.on(
      contender.machine.name,
      'while [ -n "$(docker ps --quiet --filter volume=/data)" ]; do sleep 0.5; done; sleep 1',
    );
  }
}

/** Round 0 pulls the images, and does not count. A contender that fails drops out, so that the others still give their figures. */
async function measure(lab: HostsLab, contenders: readonly Contender[], roundCount: number): Promise<readonly string[][]> {
  const results = new Map(contenders.map((contender) => [contender, new Array<readonly number[]>()]));
  const dropOut = (contender: Contender, error: unknown): void => {
    console.error(`${contender.title} has failed: ${String(error)}`);
    results.delete(contender);
  };
  await Promise.all(contenders.map((contender) => contender.prepare().catch((error: unknown) => dropOut(contender, error))));
  for (let round = 0; round <= roundCount; round++) {
    for (const [contender, rounds] of results) {
      try {
        const seconds = await timeRound(lab, contender, round);
        console.error(`round ${round}, ${contender.title}: ${seconds.map((each) => fixed(each, 2)).join(", ")}`);
        if (round > 0) rounds.push(seconds);
      } catch (error) {
        dropOut(contender, error);
      }
    }
  }
  return Array.from(results, ([{ title }, rounds]) => [title, ...columns.map((_, column) => formatColumn(rounds, column))]);
}

function formatColumn(rounds: readonly (readonly number[])[], column: number): string {
  const seconds = rounds.flatMap((round) => round[column] ?? []);
  return `${fixed(median(seconds), 1)} s (${fixed(lowest(seconds), 1)} to ${fixed(highest(seconds), 1)})`;
}

async function main(): Promise<void> {
  const parsed = parseBench(process.argv.slice(2), { program: builtCommand, results: "", scratch: "" });
  if (!parsed.ok) throw new Error(parsed.why);
  const obstacle = labObstacle();
  if (obstacle !== null) throw new Error(`no lab on this computer: ${obstacle}`);
  const { builds, rounds } = parsed.request.options;
  const names = Array.from({ length: 2 + builds.length }, (_, place) => machineAt(place).name);
  const lab = await HostsLab.open(names.map((name) => ({ name, engine: "docker", diskGiB: 200 })));
  const clusters = builds.map((build) => ({ ...build, operator: operatorIn(lab, "bench", 1, []) }));
  try {
    const env = {};
    await buildImages(join(lab.folder, "images"));
    await serveImages({ lab, operator: { env } }, join(lab.folder, "images"), names);
    const contenders = [compose(machineAt(0), lab), swarm(machineAt(1), lab)];
    for (const { name, program, operator } of clusters) {
      operator.command = join(dirname(program), "aether.js");
      Object.assign(operator.env, env);
      contenders.push(aether(name, machineAt(contenders.length), operator));
    }
    const rows = await measure(lab, contenders, rounds);
    console.log(`Commit ${commitLine()}, medians of ${rounds} rounds. Machine: ${machineLine()}.\n`);
    console.log(markdown([["", ...columns], ...rows]));
    if (rows.length < contenders.length) throw new Error("not all were measured");
  } finally {
    await lab.close();
    for (const { operator } of clusters) await operator.dispose();
  }
}

await main();
