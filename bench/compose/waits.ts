/**
 * The part `compose`: five services in three levels are started, and then one image is changed. Aether, Compose and Swarm each
 * have a machine with Docker, and take turns. All check health once a second, and stop the old container first. The project sets
 * `healthy_for = "0s"`, because Compose trusts the first passed check. A first round pulls the images, and does not count.
 */
import { join } from "node:path";
import { HostsLab, labObstacle } from "@aether/cloud/internal/testing/hosts/lab";
import { serveImages } from "../../packages/cli/src/journey/testing/rented/registry.ts";
import { operatorIn } from "../../packages/cli/src/testing/hosts-operator.ts";
import { commandOf, withOwnBuild } from "../builds.ts";
import { fixed } from "../markdown.ts";
import { report, type Stage } from "../stage.ts";
import { waitRows, type Sample, type WaitsData } from "../waits/tables.ts";
import { aether, compose, swarm, type Contender, type Machine } from "./contenders.ts";
import { buildImages, type Project } from "./project.ts";

const rows = [
  waitRows.newProject,
  "a new Compose project, until the command ends",
  waitRows.newImage,
  "a new image in it, until the command ends",
];

const machineAt = (place: number): Machine => ({ name: `host${place}`, address: `192.0.2.${11 + place}` });

export async function measureCompose(stage: Stage): Promise<WaitsData> {
  const obstacle = labObstacle();
  if (obstacle !== null) throw new Error(`no lab on this computer: ${obstacle}`);
  const builds = withOwnBuild(stage.options.builds);
  const names = Array.from({ length: builds.length + 2 }, (_, place) => machineAt(place).name);
  const lab = await HostsLab.open(names.map((name) => ({ name, engine: "docker", diskGiB: 200 })));
  const clusters = builds.map((build) => ({ ...build, operator: operatorIn(lab, "bench", 1, []) }));
  const stop = async (): Promise<void> => {
    await lab.close();
    for (const { operator } of clusters) await operator.dispose();
  };
  const running = stage.watch({ stop });
  const env = {};
  await buildImages(join(lab.folder, "images"));
  await serveImages({ lab, operator: { env } }, join(lab.folder, "images"), names);
  const ours = clusters.map(({ name, program, operator }, place) => {
    operator.command = commandOf(program);
    Object.assign(operator.env, env);
    return aether(name, machineAt(place), operator);
  });
  const peers = [compose(machineAt(builds.length), lab), swarm(machineAt(builds.length + 1), lab)];
  const samples = await takeTurns(lab, [...ours, ...peers], stage.options.rounds);
  await stage.end(running);
  const hasFinished = ({ title }: Contender): boolean => samples.some(({ side }) => side === title);
  if (samples[0]?.side !== builds[0]?.name) throw new Error("this checkout's build was not measured");
  return { samples, peers: peers.filter(hasFinished).map(({ title }) => title) };
}

/** The seconds until the page is that of the project's tag, and until the command ends. */
function timeDeployment(lab: HostsLab, contender: Contender, project: Project): Promise<readonly number[]> {
  const visit = `busybox timeout 1 busybox wget -q -O - http://${contender.machine.address}:${project.port}/ 2>/dev/null`;
  const beganAt = performance.now();
  const served = lab.sh(`timeout 40 sh -c 'until [ "$(${visit})" = ${project.tag} ]; do sleep 0.05; done'`);
  return Promise.all([served, contender.deploy(project)].map((work) => work.then(() => (performance.now() - beganAt) / 1_000)));
}

/** One time for each row. */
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
async function takeTurns(lab: HostsLab, contenders: readonly Contender[], roundCount: number): Promise<readonly Sample[]> {
  const results = new Map(contenders.map((contender) => [contender, new Array<Sample>()]));
  const dropOut = (contender: Contender, error: unknown): void => {
    report(`${contender.title} has failed: ${String(error)}`);
    results.delete(contender);
  };
  await Promise.all(contenders.map((contender) => contender.prepare().catch((error: unknown) => dropOut(contender, error))));
  for (let round = 0; round <= roundCount; round++) {
    for (const [contender, samples] of results) {
      try {
        const times = await timeRound(lab, contender, round);
        report(`round ${round}, ${contender.title}: ${times.map((each) => fixed(each, 2)).join(", ")}`);
        if (round > 0) samples.push(...times.map((seconds, at) => ({ row: rows[at] ?? "", side: contender.title, seconds })));
      } catch (error) {
        dropOut(contender, error);
      }
    }
  }
  return [...results.values()].flat();
}
