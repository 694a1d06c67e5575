/** An agent's part in reboots and operations. */
import { existsSync } from "node:fs";
import { join } from "node:path";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import type { AgentModule } from "../module-contract.ts";
import { WithHostControl } from "./host-control/with-host-control.ts";
import { Executor } from "./operation/executor.ts";
import { kindsOn } from "./operation/handlers.ts";
import { exemptFromNeedrestart } from "./needrestart.ts";

export const maintenanceModule: AgentModule = ({ host, options, work, stored, bootId, agent, signal, stopAgent }, inner) => {
  const { reboot = "off", root = "/", releases } = host;
  if (process.getuid?.() === 0 && existsSync(join(root, "run/systemd/system")))
    exemptFromNeedrestart(root).catch((error: unknown) =>
      host.log.warn("needrestart-not-configured", {
        why: errorText(error),
        next: "add `$nrconf{override_rc}{qr(^aether)} = 0;` to needrestart's configuration",
      }),
    );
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
      beatNow: () => agent().beatNow(),
      startStandIn: (forMs) => work.names.startStandIn(forMs),
      stopAgent,
    },
  });
  return { work: new Executor(hostWork, stored, { ...options, kinds, signal }) };
};
