/** The rollout's ports on a real host. Its files are below `systems/` in the agent's data folder: docs/internals/files.md. */
import { mkdir, rm } from "node:fs/promises";
import { join } from "node:path";
import type { System } from "@aether/core/internal/maintenance/rollout/protocol";
import { listFolder } from "@aether/system/internal/durable-file";
import { hostControl, ownFacts } from "../host-control/host-control.ts";
import type { OperationHost } from "../operation/handlers.ts";
import { DetachedCommands } from "./detached.ts";
import type { SystemDriver } from "./driver.ts";
import { drivers } from "./drivers.ts";
import { findHostFaults, readLogs, tryProbe } from "./host-health.ts";
import { NodeRollout } from "./node-rollout.ts";
import { openTimer } from "./rollback-timer.ts";

export async function openRollout(host: OperationHost): Promise<NodeRollout> {
  const { root, log, access, bootId } = host;
  const boot = bootId ?? "unknown";
  const folder = join(host.folder.path, "systems");
  const boots = join(folder, "boots");
  for (const other of await listFolder(boots)) if (other !== boot) await rm(join(boots, other), { recursive: true, force: true });
  const commands = new DetachedCommands(join(boots, boot, "commands"));
  const control = hostControl(host, ownFacts(), () => Promise.reject(new Error("a rollout boots no installer")));
  const opened = new Map<string, Promise<SystemDriver>>();
  const open = async (name: System["driver"]): Promise<SystemDriver> => {
    const load = Object.hasOwn(drivers, name) ? drivers[name] : undefined;
    if (load === undefined) throw new Error(`its agent has no driver ${name}; upgrade it`);
    await mkdir(join(folder, name), { recursive: true, mode: 0o700 });
    const runDetached = commands.run.bind(commands);
    // It is only given orders with its own name.
    return (await load(host)).openDriver({ root, folder: join(folder, name), boot, access, runDetached, log }) as
      | SystemDriver
      | Promise<SystemDriver>;
  };
  return NodeRollout.open({
    ...host,
    boot,
    date: Date.now,
    control,
    driver(name) {
      const driver = opened.getOrInsertComputed(name, () => open(name));
      driver.catch(() => opened.delete(name));
      return driver;
    },
    timer: openTimer(join(boots, boot, "timers"), commands),
    hostFaults: () => findHostFaults(root),
    probe: tryProbe,
    logsOf: (id, since) => readLogs(root, id, since),
  });
}
