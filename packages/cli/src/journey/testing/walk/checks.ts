/** Compares the cluster with the model, by what a visitor sees and by what the cluster reports. Each check throws a {@link Fault}. */
import { setTimeout as sleep } from "node:timers/promises";
import { exit } from "../../../base/terminal/failure.ts";
import { eventually } from "../eventually.ts";
import { BackupChecks } from "./backup-checks.ts";
import { volumeOf } from "./blueprint.ts";
import { Fault } from "./fault.ts";
import {
  compareRows,
  formatKey,
  listDeployed,
  shouldServe,
  type Application,
  type Model,
  type Service,
  type Store,
} from "./model.ts";
import { type Nodes, patienceMs, pollMs } from "./nodes.ts";
import type { Site } from "./site.ts";
import type { Step } from "./steps.ts";
import type { Terminal } from "./terminal.ts";
import { Visitor, type Visit } from "./visitor.ts";

interface Target {
  readonly application: Application;
  readonly service: Service;
}

const storesOf: Readonly<Record<Service, readonly Store[]>> = { web: ["postgres"], worker: ["sqlite", "uploads"] };
const listTargets = (applications: readonly Application[]): readonly Target[] =>
  applications.flatMap((application) => (["web", "worker"] as const).map((service) => ({ application, service })));

/** Instances leave a dead node only when it is lost and its fence has been tried. */
const failoverMs = 150_000;
/** These alerts are about the computer that runs the walk. */
const loadRules = /^(cpu|memory|disk|clock)/;

export class Checks {
  readonly #terminal: Terminal;
  readonly #nodes: Nodes;
  readonly #visitor: Visitor;
  readonly #backups: BackupChecks;

  constructor(site: Site, nodes: Nodes) {
    this.#terminal = site.terminal;
    this.#nodes = nodes;
    this.#visitor = new Visitor(site, nodes);
    this.#backups = new BackupChecks(site.terminal, nodes);
  }

  /** Writes rows while a step runs. Only the releases before and after the step may answer, and bystanders must go on serving. */
  async during(step: Step, before: Model, model: Model, signal: AbortSignal): Promise<void> {
    const findEarlier = ({ owner }: Application) => listDeployed(before).find((each) => each.owner === owner);
    const targets = listTargets(listDeployed(model).filter(findEarlier));
    const isCalm = step.move.disturbsAll !== true && before.away === "none";
    for (let turn = 0; !signal.aborted && targets.length > 0; turn++) {
      const { application, service } = targets[turn % targets.length]!;
      const hasAllNodes = before.away === "none" && model.away === "none" && this.#nodes.present.length > 0;
      if (shouldServe(application, service) && hasAllNodes) {
        const visit = await this.#visitor.visit(application.owner, service, model.period);
        // A release that fails has the number of its period, and its worker may answer until the rollback.
        const earlier = findEarlier(application)!;
        const releases = [earlier.settings.release, application.settings.release, model.period];
        // Web keeps running while its deployment waits for the database, and answers as soon as that is back.
        const isReplacedLater = service === "web" && earlier.isReleaseQueued && earlier.stopped === "database";
        if (visit.outcome === "served" && !isReplacedLater && !releases.includes(Number(visit.fields.get("release"))))
          throw new Fault(`${service} answers with a release that was replaced`, visit.text);
        if (isCalm && visit.outcome === "failed" && application !== model.applications[step.slot])
          throw new Fault(`${service} of another application fails a request`, visit.text);
      }
      await sleep(200, undefined, { signal }).catch(() => undefined);
    }
  }

  /** What should serve serves, with the right release, secret and rows. Every entrance is tried. Nothing else serves. */
  async visits(model: Model): Promise<void> {
    const { away, present } = this.#nodes;
    const volumes = away === null ? [] : await this.#nodes.listVolumes();
    const isStranded = ({ application, service }: Target): boolean =>
      volumes.some(({ node, fullName }) => node === away?.name && fullName === volumeOf(application, storesOf[service][0]!));
    const targets = listTargets(model.applications.filter(({ settings }) => settings.release > 0));
    const serving = targets.filter((target) => shouldServe(target.application, target.service) && !isStranded(target));
    const silent = targets.filter((target) => !shouldServe(target.application, target.service));
    const turns = serving.length === 0 ? 0 : Math.max(serving.length, present.length);
    await Promise.all([
      ...Array.from({ length: turns }, (_, turn) =>
        this.#expectServed(serving[turn % serving.length]!, model, present[(turn + model.period) % present.length]!),
      ),
      ...silent.map((target) => this.#expectSilent(target, model)),
    ]);
  }

  /** The checks of what the cluster reports. A fault that they find leaves the model true, so the episode can go on. */
  reports(step: Step, model: Model, startedAt: Date): readonly Promise<void>[] {
    const application = model.applications[step.slot];
    if (model.away === "dead") return [this.#health(model)];
    const checks = [this.#health(model), this.#backups.check(model, application, step.act === "create")];
    if (application.presence !== "deployed") return checks;
    if (/^(start|restart|scale)$/.test(step.act)) checks.push(this.#starts(application, startedAt));
    // Only a change of names or ids can mix up logs, and a search of logs needs the command.
    return /^(create|rename|stage|restore-cluster)$/.test(step.act) ? [...checks, this.#logs(application)] : checks;
  }

  /** No deployment is left over, and web has its instances. */
  settled(model: Model): Promise<void> {
    return eventually(patienceMs, pollMs, async () => {
      type Shown = { fullName: string; application: string; state: string; ready: number };
      const { services } = await this.#nodes.get<{ services: Shown[] }>("app-services");
      for (const application of listDeployed(model).filter(({ isReleaseQueued }) => !isReleaseQueued)) {
        const { name, instances } = application.settings;
        const busy = services.find((service) => service.application === name && service.state === "deploying");
        if (busy !== undefined) throw new Fault("a deployment does not end", busy.fullName);
        const ready = services.find(({ fullName }) => fullName === `${name}/web`)?.ready;
        if (model.away === "none" && shouldServe(application, "web") && ready !== instances)
          throw new Fault(`${name}/web has ${ready} ready instances, and should have ${instances}`, "");
      }
    });
  }

  async #expectServed({ application, service }: Target, model: Model, node: string): Promise<void> {
    const visit = await eventually(model.away === "dead" ? failoverMs : patienceMs, pollMs, async () => {
      const attempt = await this.#visitor.visit(application.owner, service, model.period, node);
      if (attempt.outcome !== "served") throw new Fault(describeOutage(service, attempt), attempt.text);
      // Another application's answer is a fault at once, so the visitor does not wait for a better one.
      if (isForeign(application, attempt)) return attempt;
      for (const [field, value] of Object.entries({ release: String(application.settings.release), key: formatKey(application) }))
        if (attempt.fields.get(field)?.[0] !== value)
          throw new Fault(`${service} has the wrong ${field}`, `not ${value}:\n${attempt.text}`);
      return attempt;
    });
    if (isForeign(application, visit)) throw new Fault(`${service} has the page or secret of another application`, visit.text);
    for (const store of storesOf[service]) {
      const differences = compareRows(
        application.owner,
        application.data[store],
        visit.acknowledged,
        visit.fields.get(store) ?? [],
      );
      for (const [kind, rows] of Object.entries(differences))
        if (rows.length > 0) throw new Fault(`${store} has ${kind} rows`, `${rows.join(" ")}\n${visit.text}`);
    }
  }

  #expectSilent({ application, service }: Target, model: Model): Promise<void> {
    return eventually(patienceMs, pollMs, async () => {
      const visit = await this.#visitor.visit(application.owner, service, model.period);
      if (visit.outcome === "served") throw new Fault(`${service} serves, and should be stopped or removed`, visit.text);
    });
  }

  /** `aether health` prints this verdict. */
  #health({ away, applications }: Model): Promise<void> {
    // Without its database, web answers with errors.
    const rightAlarm = applications.some(({ stopped }) => stopped === "database") ? "route-failing" : undefined;
    const rightWarnings = new Set(
      applications.filter((each) => each.hasFailedMigration).map(({ settings }) => `job ${settings.name}/migrate has failed`),
    );
    return eventually(patienceMs, pollMs, async () => {
      const { reasons } = await this.#nodes.get<{ reasons: { rule: string; severity: string; summary: string }[] }>("verdict");
      const relevant = reasons.filter(
        ({ rule, summary }) => !loadRules.test(rule) && rule !== rightAlarm && !rightWarnings.has(summary),
      );
      if (away === "dead" && relevant.length === 0) throw new Fault("health misses a dead node", "");
      const alarm = relevant.find(({ rule, severity }) => severity === "critical" || /^(workload|member|node)-/.test(rule));
      if (away === "none" && alarm !== undefined)
        throw new Fault(`health reports ${alarm.rule} while all is served`, alarm.summary);
    });
  }

  async #logs({ owner, settings, stopped }: Application): Promise<void> {
    const { stdout, stderr } = await this.#terminal.read(`logs ${settings.name}/ --grep starts`);
    const writers = [...stdout.matchAll(/ of (\w+) starts/g)].map(([, writer]) => writer);
    if (writers.some((writer) => writer !== owner)) throw new Fault("the logs have lines of another application", stdout);
    if (writers.length === 0 && stopped === "nothing") throw new Fault("the logs are empty", stderr);
  }

  /** An instance of the wrong release can come and go between two visits. Its log stays. */
  async #starts({ settings }: Application, since: Date): Promise<void> {
    const { stdout, stderr, code } = await this.#terminal.read(
      `logs ${settings.name}/ --grep starts --since ${since.toISOString()}`,
    );
    if (code === exit.usage) throw new Fault("the logs cannot be searched", stderr);
    const releases = [...stdout.matchAll(/ starts (\d+)/g)].map(([, release]) => Number(release));
    if (releases.some((release) => release !== settings.release))
      throw new Fault("a release that was replaced starts again", stdout);
  }
}

const isForeign = ({ owner }: Application, { fields }: Visit): boolean =>
  fields.get("owner")?.[0] !== owner || fields.get("key")?.[0]?.startsWith(`${owner}-`) !== true;

function describeOutage(service: Service, { outcome, text }: Visit): string {
  if (outcome === "closed") return "an entrance is closed";
  const [cause = "it does not answer"] = /(?<=FATAL: +|Error: ).*/.exec(text) ?? [];
  return `${service} does not serve: ${cause}`;
}
