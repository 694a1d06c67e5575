/** What the controllers must have achieved once the faults have ended. The time allowed is less than that between two sweeps. */
import { backupsOf } from "@aether/core/internal/cluster/backup-job/state";
import { cloudInstances } from "@aether/core/internal/cluster/cloud-instance/state";
import { quorumWithout } from "@aether/core/internal/cluster/member/quorum";
import { allMembers, members } from "@aether/core/internal/cluster/member/state";
import { SetSetting } from "@aether/core/internal/cluster/setting/commands";
import { settings } from "@aether/core/internal/cluster/setting/state";
import { recordMs } from "@aether/node/internal/cluster/controllers/refusal-recorder";
import { hold } from "../checks/violation.ts";
import type { Cluster } from "./cluster.ts";
import { insist } from "./newcomers.ts";
import { ReplaceInstance } from "@aether/core/internal/cluster/cloud-instance/commands";
import { DrainNode } from "@aether/core/internal/cluster/member/commands";
import { quorumShortfall } from "@aether/core/internal/fencing/fence/guards";
import { fences } from "@aether/core/internal/fencing/fence/state";
import type { SimNode } from "./node.ts";

/** Lets time pass until `met`, or breaks the rule. */
type Must = (rule: string, met: () => boolean) => Promise<void>;

/** The share of cloud runs that test the replacement of a machine. That takes half a minute, longer than most runs. */
const replacementShare = 0.4;
const idleMs = 500;
/** Shorter than the time between two checkpoints, which would wake the backup controller too. */
const requestMs = 2_000;

export async function checkControllers(cluster: Cluster, must: Must): Promise<void> {
  if (cluster.plan.inCloud) await checkInstances(cluster, must);
  if (cluster.plan.automaticBackups) await checkBackups(cluster, must);
  if (cluster.plan.refusalsPerS > 0) await checkRefusals(cluster, must);
}

async function checkInstances(cluster: Cluster, must: Must): Promise<void> {
  const { cloud } = cluster;
  const { world } = cluster.history.restores;
  await must("the machines are those of the nodes", () => {
    const rows = allMembers(world);
    const isServed = (name: string) => cloud.runsDaemon(name) && world.get(cloudInstances, name)?.row.state === "enrolled";
    return rows.length === cloud.living.length && rows.every(({ name, left }) => !left && isServed(name));
  });
  const chance = cluster.stream("lost machine");
  const node = chance.pick(cluster.nodes);
  const rowOf = () => world.get(members, node.name)?.row;
  const { member } = node;
  const canLose = rowOf()?.duty === "on-duty" && quorumWithout(world, node.name).holds && cluster.sparesQuorum(new Set([node]));
  if (!chance.chance(replacementShare) || !canLose) return;
  const way = chance.pick(["vanishes", "hangs"] as const);
  const isOrdered = chance.chance(0.5) && quorumShortfall(world, node.name, "stop") === null;
  if (isOrdered) await orderReplacement(cluster, must, node, way === "vanishes");
  else {
    node.wipe("loses its machine");
    cloud.lose(node.name, way);
    cloud.turnOnHealing();
  }
  await must("a lost machine is replaced", () => rowOf()?.member !== member && rowOf()?.duty === "on-duty");
}

/** Healing is off. An operator replaces a machine that the vendor has deleted, or one that runs. */
async function orderReplacement(cluster: Cluster, must: Must, node: SimNode, isDeletedFirst: boolean): Promise<void> {
  const { world } = cluster.history.restores;
  const { name } = node;
  if (isDeletedFirst) {
    node.wipe("loses its machine");
    cluster.cloud.lose(name, "vanishes");
    await must("a deleted machine proves its fence", () => world.get(fences, name)?.row.wiped === true);
    cluster.cloud.counts.provenDeleted += 1;
  } else {
    // The simulation ends every drain that is not an operation's.
    insist(cluster, DrainNode.of(name, { reason: "operation replacement" }));
    await must("a healed quorum works again", () => world.get(members, name)?.row.duty === "decommissioned");
  }
  insist(cluster, ReplaceInstance.of(name, { attempt: world.get(cloudInstances, name)?.row.attempt ?? 1 }));
}

async function checkBackups(cluster: Cluster, must: Must): Promise<void> {
  const { world } = cluster.history.restores;
  const isBackedUp = (id: string): boolean => {
    const { last, pushed } = backupsOf(world);
    if (last === null || last.upTo < (world.get(settings, id)?.index ?? Infinity)) return false;
    return pushed?.commit === last.commit;
  };
  insist(cluster, SetSetting.of("first", { value: 1 }));
  await must("a change is backed up and pushed", () => isBackedUp("first"));
  // The second change meets controllers that are idle.
  cluster.world.after(idleMs, null, "second change", () => insist(cluster, SetSetting.of("second", { value: 1 })));
  await must("a healed quorum works again", () => world.get(settings, "second") !== undefined);
  const since = cluster.world.now;
  const term = cluster.leader()?.store.role.term;
  await must("a change is backed up and pushed", () => backupsOf(world).open !== null || isBackedUp("second"));
  const tookMs = cluster.world.now - since;
  hold(
    tookMs < requestMs || cluster.leader()?.store.role.term !== term,
    "a backup follows its debounce",
    () => `after ${tookMs} ms`,
  );
  await must("a change is backed up and pushed", () => isBackedUp("second"));
  const heads = new Map<string, string | null>();
  await must("every member mirrors the newest backup", () => {
    const staying = cluster.nodes.filter(({ gone }) => !gone);
    for (const { name, backups } of staying)
      void backups?.home.head().then(
        (head) => heads.set(name, head),
        () => undefined,
      );
    return staying.every(({ name }) => heads.get(name) === backupsOf(world).last?.commit);
  });
}

/** A refusal whose entry had no answer in time is counted again, so the log may hold more. */
async function checkRefusals({ nodes, history, world }: Cluster, must: Must): Promise<void> {
  const recorded = (identity: string): number =>
    history
      .eventsOf("AccessRefused")
      .reduce((sum, event) => sum + (event["identity"] === identity ? Number(event["count"]) : 0), 0);
  const isAllRecorded = (): boolean =>
    nodes.every(({ refused }) => refused === null || recorded(refused.identity) >= refused.ledger.total);
  await must("a running member's refusals are recorded", isAllRecorded);
  // Each entry of refusals wakes the recorders, so only a refusal after a pause shows whether its count does.
  let hasPaused = false;
  world.after(2 * recordMs, null, "late refusal", () => {
    hasPaused = true;
    for (const { refused } of nodes) refused?.ledger.note("PUT /v1/settings", refused.identity, "");
  });
  await must("a running member's refusals are recorded", () => hasPaused && isAllRecorded());
}
