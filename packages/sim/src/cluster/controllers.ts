/**
 * Starts the `controllers` of all the daemon's modules on a simulated node. No module's `start` is called, since those open real files
 * and sockets. That leaves out the controllers of artifacts, secrets, volume replicas, service addresses, feeds, certificates, scaling,
 * OTLP and chassis. Those of alerts, endpoints and replicas are added with simulated ports, in the runs that need them.
 */
import { asError } from "@aether/core/internal/kernel/text/error-text";
import { cloudInstances } from "@aether/core/internal/cluster/cloud-instance/state";
import type { ControllerPorts } from "@aether/node/internal/controllers";
import type { OpenFenceDevice } from "@aether/node/internal/fencing/devices/fence-device";
import type { LeaderDutiesOptions } from "@aether/node/internal/cluster/controllers/leader-duties";
import { makeRefusalLedger, type RefusalLedger } from "@aether/node/internal/cluster/gateway/refusals";
import { endpointController, type EndpointPorts } from "@aether/node/internal/delivery/dns/endpoint-controller";
import { makeLog } from "@aether/node/internal/base/process/log";
import { Liveness } from "@aether/node/internal/cluster/agent-sessions/lost-node-detector";
import type { NodeController } from "@aether/node/internal/cluster/runner/controller";
import { clusterId, clusterName } from "../world/names.ts";
import { backupPort } from "./backup-port.ts";
import type { Running } from "./node.ts";
import type { StartParts } from "./start.ts";

export function startControllers(parts: StartParts, running: Running): void {
  const { cluster, node, clock } = parts;
  const { world } = cluster;
  const { store, driver, endpoint } = running;
  const isPaced =
    cluster.plan.short === true ||
    ["rollouts", "migrations", "replication", "flips", "network", "rehearsals", "failovers"].includes(cluster.plan.profile);
  const line = (text: string): void => {
    const told = /^\S+ \w+ ((?:membership |fleet|backup).*)/.exec(text)?.[1];
    if (told !== undefined) world.record(node.name, told);
    if (told?.startsWith("fleet-failed") === true) cluster.failed(new Error(told));
  };
  const options: LeaderDutiesOptions = {
    cluster: { id: clusterId, name: clusterName },
    node: node.name,
    member: { store, driver, member: running.member },
    // Real signatures are random, which would break replay. Nothing here verifies them.
    signer: { certificate: "simulated", sign: (statement) => `signed ${statement.length} bytes` },
    checkpoints: { entries: 40, ms: isPaced ? 60_000 : 5_000 },
    log: makeLog(line, () => new Date(0)),
    now: () => clock.now(),
    heardAgoMs: (id) => {
      const at = endpoint.heardAt.get(id);
      return at === undefined ? null : world.now - at;
    },
    heard: () => node.heard,
    own: () => ({ uptimeMs: node.uptimeMs }),
    settledMs: cluster.plan.upgrade?.settledMs ?? Infinity,
    clock: parts.clusterClock,
  };
  const liveness = new Liveness({ store, gateway: running.gateway, timers: clock });
  cluster.onRuns(parts, running, liveness);
  const otherSwitch: OpenFenceDevice =
    cluster.switchesOf?.(parts.process) ?? (() => Promise.reject(new Error("no switch answers")));
  const askAgents: EndpointPorts["askAgents"] = (question) => cluster.askAgents(parts, question);
  const endpoints =
    cluster.plan.outages === undefined ? [] : [endpointController({ askAgents, timers: clock, log: options.log })];
  const added = [...cluster.controllersOf(parts, running), ...endpoints];
  const ports: ControllerPorts = {
    openSwitch: async (name, level, signal) =>
      level.type === "provider" && store.world.get(cloudInstances, name) !== undefined
        ? cluster.cloud.switchOf(parts.process, { world: store.world, own: node.name, now: () => clock.wall() }, name, signal)
        : otherSwitch(name, level, signal),
    ...options,
    liveness,
    askAgents,
    registry: node.build.registry,
    timers: clock,
    gateway: running.gateway,
    cloud: cluster.cloud.portOf(parts.process),
    backups: backupPort(parts, running, options.log),
    refusals: refuseStrangers(parts),
    drawId: () => String(cluster.stream("request ids").below(2 ** 32)),
    onSweepFoundWork: (controller, work) => cluster.observe(() => cluster.sweeps.found(`${controller}: ${work}`)),
    // A controller that reads a log which was made to rot fails, and the log's own report stops the member.
    onError: (error) => void ((asError(error).name === "LogDamaged" && node.rotten === node.member) || cluster.failed(error)),
  };
  const paced = (controller: NodeController): NodeController =>
    isPaced && polling.includes(controller.name) ? { ...controller, gapMs: 2_000 } : controller;
  const runner = node.build.startControllers(ports, (shared) =>
    [...shared, ...added].map(paced).toSorted((a, b) => rankOf(a) - rankOf(b)),
  );
  cluster.sweeps.add(store, runner);
}

/** These controllers poll five times a second, which is needlessly often for the slow ticks of short runs, rollouts and migrations. */
const polling = ["membership", "clocks", "checkpoints"];

/** The order of starting decides the order of timers, so pinned seeds replay only with this one. Other controllers start after these. */
const pinnedOrder =
  `membership feature-level checkpoints clocks instances backup-write backup-push backup-check refusals own-disruption agent-contact
  workloads endpoints volume-jobs services verdicts alerts alerts-leadership receivers fences power`.split(/\s+/);

const rankOf = ({ name }: { readonly name: string }): number =>
  pinnedOrder.includes(name) ? pinnedOrder.indexOf(name) : pinnedOrder.length;

/** Counts refusals until the faults end. */
function refuseStrangers({ cluster, node, process }: StartParts): RefusalLedger {
  const { world, plan } = cluster;
  const identity = `viewer:stranger-${cluster.counts.starts}`;
  const ledger = makeRefusalLedger();
  node.refused = { identity, ledger };
  const refuse = (): void => {
    if (plan.refusalsPerS === 0 || world.now >= cluster.faultsEndAt) return;
    ledger.note("PUT /v1/settings", identity, "");
    world.after(cluster.stream("refusals").around(1_000 / plan.refusalsPerS), process, "refusal", refuse);
  };
  refuse();
  return ledger;
}
