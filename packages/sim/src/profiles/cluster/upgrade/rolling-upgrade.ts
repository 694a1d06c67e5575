/**
 * The operator of a run with mixed versions: upgrades some nodes, takes some of them back, then upgrades all. It does not wait for a
 * node to be healthy. It asks to raise the feature level, and sends commands of the new level, long before the cluster may accept either.
 */
import { sizeMax } from "@aether/core/internal/kernel/grammar";
import { ReadSecret, SetSecret } from "@aether/core/internal/workloads/secret/commands";
import { secrets } from "@aether/core/internal/workloads/secret/state";
import { sealedSample } from "@aether/core/internal/workloads/secret/testing/samples";
import { settledFeatureLevel } from "@aether/node/internal/cluster/member/feature-levels";
import { type Build, oldBuild, presentBuild } from "../../../builds/build.ts";
import type { Cluster } from "../../../cluster/cluster.ts";
import { addressOf, clusterName } from "../../../world/names.ts";
import { insist } from "../../../cluster/newcomers.ts";
import type { Running, SimNode } from "../../../cluster/node.ts";
import { gather } from "../../../cluster/peer-status.ts";
import { spares } from "../../../cluster/soundness.ts";
import type { UpgradePlan } from "../../../plan/plan.ts";
import type { Stream } from "../../../world/stream.ts";
import { Greetings } from "./greetings.ts";
import { FeatureLevelRules } from "./feature-level-rules.ts";

const secretPath = "upgrade/word";
const askMs = 150;
const barrierMs = 2_000;

export class RollingUpgrade {
  /** While this is set, it restarts no node and sends no command. */
  resting = false;
  readonly greetings: Greetings;
  readonly #rules: FeatureLevelRules;
  readonly #own = { upgraded: 0, takenBack: 0, refusedCommands: 0, refusedFinalizes: 0 };
  readonly #cluster: Cluster;
  readonly #plan: UpgradePlan;
  readonly #draw: Stream;

  constructor(cluster: Cluster, plan: UpgradePlan) {
    this.#cluster = cluster;
    this.#plan = plan;
    this.#draw = cluster.stream("upgrade");
    this.greetings = new Greetings(cluster);
    this.#rules = new FeatureLevelRules(cluster);
    cluster.newcomersBuild = oldBuild();
    cluster.network.admits = (from, to, connection) => this.greetings.admits(from, to, connection);
    cluster.history.onEvent = (event) => this.#rules.check(event);
  }

  get counts(): Readonly<Record<string, number>> {
    return { ...this.#own, ...this.#rules.counts, ...this.greetings.counts };
  }

  /** Whether all nodes run the new build, and an event of the new feature level has been committed. */
  get done(): boolean {
    return this.#rules.counts.newEvents > 0 && this.#old().length === 0;
  }

  start(): void {
    const steps = this.#steps();
    this.#repeat(this.#plan.stepMs, () => steps.next());
    this.#repeat(askMs, () => this.#tryNewCommand());
    if (this.#plan.finalizes) this.#repeat(askMs, () => this.#tryFinalize());
  }

  /** An empty node comes with the old build: one more or, in a full cluster, in place of one that can be spared. */
  addLatecomer(): SimNode | undefined {
    const cluster = this.#cluster;
    const node = cluster.nodes.length < sizeMax ? cluster.add() : cluster.nodes.find((one) => spares(cluster, one));
    if (node === undefined) return undefined;
    if (node.member === null) insist(cluster, { type: "ScaleCluster", id: clusterName, size: cluster.nodes.length });
    else node.wipe("is replaced");
    node.build = oldBuild();
    cluster.world.record(node.name, `comes with build ${node.build.name}`);
    return node;
  }

  /** The order of the upgrade. Each `yield` waits for the next step. */
  *#steps(): Generator<void> {
    const cluster = this.#cluster;
    const first = cluster.nodes.filter(() => this.#draw.chance(0.7));
    for (const node of first) yield this.#install(node, presentBuild);
    for (const node of first) if (this.#draw.chance(this.#plan.backShare)) yield this.#install(node, oldBuild());
    // The level rises on what members said a moment ago. So the old build neither returns nor joins from here on.
    cluster.newcomersBuild = presentBuild;
    // Nodes that are not among the first members, or have no number yet, get the new build at once.
    for (const node of this.#old()) if ((node.member ?? Infinity) > cluster.plan.members) this.#install(node, presentBuild);
    cluster.settlingSince = cluster.world.now;
    for (let left = this.#old(); left.length > 0; left = this.#old()) yield this.#install(this.#draw.pick(left), presentBuild);
  }

  #old(): SimNode[] {
    return this.#cluster.nodes.filter(({ build, gone }) => build !== presentBuild && !gone);
  }

  /** Restarts the node with this build. A node that is down gets the build for its next start. */
  #install(node: SimNode, build: Build): void {
    if (node.gone) return;
    const { process } = node;
    this.#own[build === presentBuild ? "upgraded" : "takenBack"] += 1;
    this.#cluster.world.record(node.name, `gets build ${build.name}`);
    process?.die();
    node.build = build;
    if (process !== null) node.start();
  }

  #repeat(meanMs: number, act: () => void): void {
    this.#cluster.world.after(meanMs * this.#draw.between(0.2, 1.8), null, "upgrade", () => {
      if (!this.resting) act();
      this.#repeat(meanMs, act);
    });
  }

  /** Reads a secret, which needs the new feature level, and counts it if it is refused for that reason. */
  #tryNewCommand(): void {
    const node = this.#draw.pick(this.#cluster.nodes);
    const secret = node.running?.store.world.get(secrets, secretPath)?.row;
    const command =
      secret?.sealed == null
        ? SetSecret.of(secretPath, { sealed: sealedSample("A") })
        : ReadSecret.of(secretPath, { revision: secret.changes[0].revision });
    this.#cluster.call(node, { command, actor: { name: "operator", role: "operator" }, request: null }, (answer) => {
      if (!answer.ok && answer.rejection.reason === "feature_level") this.#own.refusedCommands += 1;
    });
  }

  #tryFinalize(): void {
    const cluster = this.#cluster;
    const node = this.#draw.pick(cluster.nodes);
    if (cluster.settlingSince === Infinity || node.build !== presentBuild || this.#rules.level === node.build.featureLevel)
      return;
    cluster.reach(node, (running) => void this.#finalize(node, running).catch((error: unknown) => cluster.failed(error)));
  }

  /** The steps of POST /v1/upgrade/finalize. */
  async #finalize(node: SimNode, { store, gateway, member }: Running): Promise<void> {
    const { process, name, build } = node;
    if ((await store.barrier(barrierMs).catch(() => null)) === null) return;
    const others = this.#cluster.nodes.filter((other) => other !== node).map((other) => addressOf(other.name));
    const statuses = await gather(this.#cluster, node, process, others);
    const level = settledFeatureLevel(store, [{ member, level: build.featureLevel }, ...statuses], 0);
    const command = { type: "RaiseFeatureLevel", id: clusterName, level };
    if (level === null) this.#own.refusedFinalizes += 1;
    else gateway.submit({ command, actor: { name, role: "member" }, request: null }, () => undefined);
  }
}
