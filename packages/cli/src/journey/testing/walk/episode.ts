/** One cluster, from its bootstrap through a row of steps. It goes on after a fault as long as visitors see what the model expects. */
import { join } from "node:path";
import { makeQuickRepository } from "@aether/node/internal/agent/storage/backup/testing/quick-repository";
import { Checks } from "./checks.ts";
import { checkClaim } from "./claims.ts";
import { Fault } from "./fault.ts";
import { newModel, nextPeriod, type Model } from "./model.ts";
import { whileNodeReturns, type Scene } from "./move.ts";
import { Nodes } from "./nodes.ts";
import type { Site } from "./site.ts";
import { applyStep, formatStep, needsNodeBack, type Step } from "./steps.ts";
import { Visitor } from "./visitor.ts";

const repositoryPassword = "tuna";

export class Episode {
  readonly site: Site;
  /** Those whose commands have succeeded. */
  readonly steps: Step[] = [];
  model = newModel();
  /** The model no longer describes the cluster. */
  isBroken = false;
  readonly #nodes: Nodes;
  readonly #checks: Checks;
  readonly #claimsVisitor: Visitor;

  constructor(site: Site) {
    this.site = site;
    this.#nodes = new Nodes(site);
    this.#checks = new Checks(site, this.#nodes);
    this.#claimsVisitor = new Visitor(site, this.#nodes);
  }

  async begin(): Promise<void> {
    const { terminal, sharedFolder } = this.site;
    makeQuickRepository(join(sharedFolder.here, "backups"), repositoryPassword, 1);
    terminal.record(`mkdir -p ${join(sharedFolder.onNodes, "backups")}`);
    await this.site.bootstrap();
    await terminal.run({ line: `secret set backup/password @${terminal.writeFile("password", repositoryPassword)}` });
    await this.#nodes.noteNewMembers();
  }

  /** Takes the step and checks its result. */
  async take(step: Step): Promise<readonly Fault[]> {
    this.site.terminal.record(`# ${formatStep(step)}`);
    const startedAt = new Date();
    const before = this.model;
    const expected = applyStep(step, before);
    const ended = new AbortController();
    const [refusals, disturbances] = await Promise.all([
      collectFaults([this.#run(step, before, expected).finally(() => ended.abort())]),
      collectFaults([this.#checks.during(step, before, expected, ended.signal)]),
    ]);
    if (refusals.length > 0) {
      // Only a step that reads can fail without leaving something half done.
      this.isBroken = !/^(back-up|drill)/.test(step.act) || step.move.disturbsAll === true;
      this.model = { ...nextPeriod(before), away: expected.away };
      return refusals;
    }
    this.steps.push(step);
    this.model = nextPeriod(expected);
    const outages = await collectFaults([this.#checks.visits(this.model), this.#checks.settled(this.model)]);
    this.isBroken = outages.length > 0;
    if (this.isBroken) return [...disturbances, outages[0]!];
    return [...disturbances, ...(await collectFaults(this.#checks.reports(step, this.model, startedAt)))];
  }

  /** What helps to understand a fault. */
  async describe({ slot }: Step): Promise<string> {
    const { name } = this.model.applications[slot].settings;
    const lists = ["app", "workload", "volume", "volume job", "node", "ingress"].map((noun) => `${noun} list`);
    const lines = ["health", ...lists, `why ${name}`, `logs ${name}/ --limit 40`, "events --last 150"];
    const answers = await Promise.all(lines.map((line) => this.site.terminal.read(line)));
    return answers.map(({ stdout, stderr }, index) => `$ aether ${lines[index]}\n${stdout}${stderr}`).join("\n");
  }

  #run(step: Step, modelBefore: Model, model: Model): Promise<void> {
    const before = modelBefore.applications[step.slot];
    const { terminal } = this.site;
    const scene: Scene = {
      site: this.site,
      nodes: this.#nodes,
      before,
      name: before.settings.name,
      after: model.applications[step.slot],
      modelBefore,
      model,
      aether: async (line, options) => {
        const command = { line, ...options };
        const ended = await terminal.begin(command).ended;
        terminal.accept(command, ended);
        await checkClaim(this.#claimsVisitor, line, ended, model);
      },
    };
    return needsNodeBack(step, modelBefore) ? whileNodeReturns(step.move, scene) : step.move.run(scene);
  }
}

/** Any other error is a bug of the walk, and is thrown. */
async function collectFaults(checks: readonly Promise<void>[]): Promise<readonly Fault[]> {
  const results = await Promise.allSettled(checks);
  return results.flatMap((result) => {
    if (result.status === "fulfilled") return [];
    if (result.reason instanceof Fault) return [result.reason];
    throw result.reason;
  });
}
