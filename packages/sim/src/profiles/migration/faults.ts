/** Faults that are aimed at a migration's stages. Some last only milliseconds, which random faults would hardly meet. */
import { CancelOperation } from "@aether/core/internal/maintenance/operation/commands";
import { volumeMigrations } from "@aether/core/internal/migration/volume/state";
import { migrations } from "@aether/core/internal/migration/vm/state";
import type { MigrationsPlan } from "../../plan/migration.ts";
import { cut, destroy, kill, reboot, spoilDisk, suspend } from "../cluster/agents/faults.ts";
import type { Scene } from "../cluster/agents/scene.ts";
import { strikeLeader } from "../fencing/faults.ts";
import { loseQuorum } from "../outages/faults.ts";
import type { Hypervisor } from "./hypervisor.ts";

type LiveStage = "prepared" | "disks" | "memory" | "switchover" | "sent" | "received";
export type Stage = "begun" | LiveStage | "pass" | "lastPass" | "sealed" | "committed" | "aborted";

/** The guest stands still in these. Faults in the others are rarer, or few migrations would get so far. */
const inPause: readonly Stage[] = ["switchover", "sent", "received", "lastPass", "sealed", "committed"];
const ofHosts = { kill, reboot, suspend, spoilDisk, cut: cut("in", "out"), cutIn: cut("in"), cutOut: cut("out") };
const kinds = [...Object.keys(ofHosts), "kill", "reboot", "qemu", "destroy", "leader", "quorum", "cancel", "cancel"];

export function strike(scene: Scene, plan: MigrationsPlan, hosts: readonly Hypervisor[], migration: string, stage: Stage): void {
  const { cluster } = scene;
  const draw = cluster.stream("migrations/faults");
  if (!draw.chance(plan.stageFaults * (inPause.includes(stage) ? 1 : 0.2))) return;
  cluster.world.after(draw.around(draw.pick([1, 30])), null, "migration", () => {
    const kind = draw.pick(kinds);
    const role = draw.pick(["source", "target"] as const);
    const party = (scene.rows.get(migrations, migration) ?? scene.rows.get(volumeMigrations, migration))?.row[role];
    const host = hosts.find(({ machine }) => machine.simHost.key === party?.key);
    if (!scene.hasFaults || party === undefined || host?.machine.simHost.process?.paused !== false) return;
    for (const situation of [kind, stage]) scene.count(`struck.${situation}`);
    if (kind === "leader") strikeLeader(scene, { leaderFaults: 1 }, stage);
    else if (kind === "quorum") loseQuorum(scene, draw.between(3_000, 40_000));
    else if (kind === "cancel") cluster.order(CancelOperation.of(migration, {}));
    else if (kind === "qemu") host.guestOf("placement" in party ? party.placement : "")?.kill();
    else if (kind !== "destroy") ofHosts[kind as keyof typeof ofHosts](scene, host.machine.simHost, draw);
    // What a run loses for good it can try no more.
    else if (draw.chance(0.3)) destroy(host.machine.simHost);
    strike(scene, plan, hosts, migration, stage);
  });
}
