/** An agent's part in reboots and operations. */
import type { AgentModule } from "../module-contract.ts";
import { WithHostControl } from "./host-control/with-host-control.ts";
import { Executor } from "./operation/executor.ts";
import { kindsOn } from "./operation/handlers.ts";

export const maintenanceModule: AgentModule = ({ host, options, work, stored, bootId, agent, signal, stopAgent }, inner) => {
  const { reboot = "off", root = "/", releases } = host;
  const hostWork = new WithHostControl(inner, stored, { ...options, bootId, reboot, access: () => agent().access });
  const kinds = kindsOn({
    ...options,
    version: host.version,
    // The agent's own smaller program lies beside it.
    program: [process.execPath, (process.argv[1] ?? "").replace(/aetherd-agent\.js$/, "aetherd.js")],
    bootId,
    reboot,
    root,
    signal,
    access: () => ({ key: options.key, ...agent().access }),
    sessionFault: () => (agent().session.member === null ? agent().session.fault : null),
    heardAt: () => agent().contact.heardAt,
    redial: () => agent().redial(),
    upgrade: releases && {
      releases,
      contact: () => agent().contact,
      startStandIn: (forMs) => work.names.startStandIn(forMs),
      stopAgent,
    },
  });
  return { work: new Executor(hostWork, stored, { ...options, kinds, signal }) };
};
