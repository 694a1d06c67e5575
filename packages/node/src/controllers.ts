/** The controllers of a member. The daemon and the simulator both start them here, and differ only in the ports that they pass. */
import type { Registry } from "@aether/core/internal/kernel/registry";
import { workloadController, type AuctionPorts } from "./workloads/scheduler/controller.ts";
import { backupControllers, type BackupPort } from "./cluster/backup/passes.ts";
import { chassisController } from "./fencing/chassis/controller.ts";
import type { OpenEnclosure } from "./fencing/chassis/driver.ts";
import { judgeController } from "./delivery/deployments/judge-controller.ts";
import { serviceController } from "./delivery/deployments/service-controller.ts";
import { fenceController } from "./fencing/fence/controller.ts";
import { powerController } from "./fencing/fence/power-controller.ts";
import type { OpenSwitch } from "./fencing/devices/power-switch.ts";
import { instanceController, type CloudPort } from "./maintenance/provisioning/controller.ts";
import type { Gateway } from "./cluster/gateway/gateway.ts";
import { returnController } from "./cluster/upgrade/own-disruption.ts";
import { replicationController, type ReplicationPorts } from "./storage/replication/controller.ts";
import { watchSteadiness } from "./cluster/runner/outage.ts";
import { fromPure, type NodeController } from "./cluster/runner/controller.ts";
import { Runner, type RunnerParts } from "./cluster/runner/runner.ts";
import { volumeJobController } from "./storage/jobs/controller.ts";
import { resealController } from "./workloads/secrets/reseal.ts";
import type { MemberSecrets } from "./workloads/secrets/service.ts";
import { versionCheckController } from "./workloads/secrets/version-check.ts";
import { handOver } from "./cluster/controllers/handover.ts";
import { leaderControllers, type LeaderDutiesOptions } from "./cluster/controllers/leader-duties.ts";
import { refusalController, type RefusalControllerParts } from "./cluster/controllers/refusal-recorder.ts";

export interface ControllerPorts
  extends
    Omit<LeaderDutiesOptions, "now">,
    RefusalControllerParts,
    Pick<AuctionPorts, "askAgents">,
    Pick<RunnerParts, "timers" | "onError"> {
  readonly registry: Registry;
  readonly gateway: Gateway;
  readonly cloud: CloudPort;
  readonly openSwitch: OpenSwitch;
  /** The simulator has no chassis. */
  readonly openEnclosure?: OpenEnclosure;
  readonly backups: BackupPort;
  /** Judges the silence of agents (cluster/agent-sessions/liveness.ts). */
  readonly liveness: NodeController;
  /** They move files and write no entries, so the simulator has none. */
  readonly artifacts?: readonly NodeController[];
  /** In the simulator only runs with outages have them. */
  readonly names?: readonly NodeController[];
  /** The simulator issues none. */
  readonly certificates?: NodeController;
  /** The simulator sends no metrics. */
  readonly otlp?: NodeController;
  /** The simulator has no load. */
  readonly scaling?: readonly NodeController[];
  /** In the simulator only runs with alerts have them. */
  readonly alerts?: readonly NodeController[];
  /** The simulator has no keys. */
  readonly secrets?: Pick<MemberSecrets, "keyring" | "versionOf">;
  /** The simulator has no files to copy. */
  readonly copyVolume?: ReplicationPorts["copyVolume"];
}

const handOverMs = 2_000;

export function startControllers(ports: ControllerPorts): Runner {
  const p = { ...ports, store: ports.member.store, now: () => ports.timers.now() };
  const controllers: readonly NodeController[] = [
    ...leaderControllers(p),
    instanceController({ ...p, steadyMs: watchSteadiness(p.store, p.now) }),
    ...backupControllers(p.backups),
    refusalController(p),
    returnController(p),
    p.liveness,
    ...(p.artifacts ?? []),
    ...(p.secrets === undefined
      ? []
      : [resealController(p.secrets.keyring), versionCheckController({ versionOf: p.secrets.versionOf, now: p.now })]),
    workloadController(p),
    ...(p.names ?? []),
    ...(p.copyVolume === undefined ? [] : [replicationController({ ...p, copyVolume: p.copyVolume })]),
    volumeJobController(p),
    serviceController,
    judgeController(p),
    ...(p.certificates === undefined ? [] : [p.certificates]),
    ...(p.scaling ?? []),
    ...(p.alerts ?? []),
    ...(p.otlp === undefined ? [] : [p.otlp]),
    fenceController(p),
    ...(p.openEnclosure === undefined ? [] : [chassisController({ ...p, openEnclosure: p.openEnclosure })]),
    powerController({ ...p, handOver: () => handOver(p.member.driver, handOverMs) }),
    ...p.registry.nouns.flatMap(({ controller }) => (controller === undefined ? [] : [fromPure(controller)])),
  ];
  return new Runner(controllers, p);
}
