/** Kills a node, and demands that `aether cluster rehearse` has predicted nothing better than what happens. */
import { eventually } from "../eventually.ts";
import { Fault } from "./fault.ts";
import { listDeployed, shouldServe, type Application } from "./model.ts";
import type { Scene } from "./move.ts";
import { Visitor } from "./visitor.ts";

interface Prediction {
  readonly application: string;
  readonly verdict: string;
  readonly availability: string;
  readonly afterMs: number | null;
}

/** A predicted time is an estimate, and all nodes share this computer. */
const slackMs = 15_000;

export async function killAsRehearsed(scene: Scene, node: string): Promise<void> {
  const { site, nodes, model } = scene;
  // An earlier release has no rehearsals.
  if ((await site.terminal.read("cluster rehearse --help")).code !== 0) return nodes.kill(node);
  const { losses } = await site.terminal.readJson<{ losses: [{ outcomes: Prediction[] }] }>(`cluster rehearse ${node}`);
  const lostVolumes = (await nodes.listVolumes()).filter((volume) => volume.node === node);
  const diedAt = performance.now();
  await nodes.kill(node);
  const comparisons = listDeployed(model).map(async (application) => {
    const { name } = application.settings;
    const prediction = losses[0].outcomes.find((each) => each.application === name);
    if (prediction?.verdict !== "loses-data" && lostVolumes.some(({ fullName }) => fullName?.startsWith(`${name}/`)))
      throw new Fault("the rehearsal misses a loss of data", JSON.stringify(losses));
    if (["serves", "returns"].includes(prediction?.availability ?? "serves"))
      await expectServedBy(scene, application, diedAt + (prediction?.afterMs ?? 0) + slackMs);
  });
  await Promise.all(comparisons);
}

async function expectServedBy({ site, nodes, model }: Scene, application: Application, deadline: number): Promise<void> {
  const visitor = new Visitor(site, nodes);
  for (const service of (["web", "worker"] as const).filter((each) => shouldServe(application, each)))
    await eventually(deadline - performance.now(), 500, async () => {
      const { outcome, text } = await visitor.visit(application.owner, service, model.period);
      if (outcome !== "served") throw new Fault(`${service} is down for longer than the rehearsal has said`, text);
    });
}
