/** Everything that runs beside a member while it takes part: starts the modules and their controllers, and stops them. */
import { registry } from "@aether/core/internal/registry";
import { systemClock } from "@aether/raft/internal/driver/system-clock";
import { handOver, handOverMs } from "../cluster/controllers/leader-handover.ts";
import type { RunningMember } from "../cluster/member/member.ts";
import type { MemberBase, Module } from "../cluster/module-contract.ts";
import type { PeerTransport } from "../cluster/transport/peer-transport.ts";
import { startControllers, startPassiveControllers } from "../controllers.ts";
import type { Aetherd } from "./aetherd-process.ts";
import { findLeader, ownStatus } from "./own-status.ts";
import { modules, type ModuleServices } from "../modules.ts";

export interface Services extends MemberBase, ModuleServices {
  readonly daemon: Aetherd;
  /** Ends everything; first hands over leadership when asked to, within a limit. Only the first call counts. */
  stop(handingOver: boolean): Promise<void>;
}

/** Does not compile when a module needs what none gives. */
export const daemonModules: readonly Module<Services, unknown, never, Services>[] = modules;

export function startServices(d: Aetherd, member: RunningMember<PeerTransport>): Services {
  const { store } = member;
  const base: Omit<Services, keyof ModuleServices> = {
    daemon: d,
    member,
    store,
    node: d.configuration.node.name,
    cluster: d.configuration.cluster,
    log: d.log,
    timers: systemClock,
    addressOf: (id) => d.dialAddressOf(store, id),
    onRefused: (what, identity, address) => d.refusals.note(what, identity, address),
    ownStatus: () => ownStatus(d),
    leader: () => findLeader(d, store),
    agentEndpoints: {},
    stop: (handingOver) => (stopped ??= stop(handingOver)),
  };
  // It is complete when the last module has started.
  const services = base as Services;
  const started = daemonModules.map(({ start }) => {
    const module = start?.(services) ?? {};
    Object.assign(services, module.gives);
    Object.assign(services.agentEndpoints, module.agentEndpoints);
    return module;
  });
  const own = started.flatMap(({ controllers = [] }) => controllers);
  const onSweepFoundWork = (): void => void (services.metrics.sweepsWithWork += 1);
  const ports = { ...services, registry, clock: d.clock, onSweepFoundWork };
  const isPassive = d.configuration.drill === "state";
  const runner = isPassive ? startPassiveControllers(ports) : startControllers(ports, (shared) => [...shared, ...own]);

  let stopped: Promise<void> | undefined;
  /** Leadership goes first and the member last, with the modules between them. */
  async function stop(handingOver: boolean): Promise<void> {
    const handed = handingOver ? await handOver(member.driver, handOverMs) : "nothingToDo";
    if (handed !== "nothingToDo") d.log.info("handed-over", "to" in handed ? { to: handed.to } : { failed: handed.failed });
    for (const module of started.toReversed()) module.interrupt?.();
    await runner.stop();
    for (const module of started.toReversed()) await module.stop?.();
    await member.stop();
  }
  return services;
}
