import { join } from "node:path";
import { bootClock } from "../../agent/boot-clock.ts";
import { NodeWork } from "../../agent/node-work.ts";
import { addressTowards } from "../../agent/workloads/resources/addresses.ts";
import { bootId } from "../../agent/workloads/runtime/processes.ts";
import { emptyView } from "../../agent/link/view.ts";
import { agentFolder } from "../../cluster/configuration/agent-folder.ts";

export const clock = bootClock();

/** The work of the node "box", without a cluster. Every artifact is the file `cached` of the data folder. */
export const openWork = (dataDir: string, watchdog?: string, memberFolder?: string): Promise<NodeWork> =>
  NodeWork.open({
    node: "box",
    key: "key",
    boot: bootId(),
    clock,
    watchdog,
    memberFolder,
    upstreams: [],
    log: { info: () => undefined, warn: () => undefined },
    folder: agentFolder(dataDir),
    artifacts: { fetch: () => Promise.resolve(join(dataDir, "cached")), keepOnly: () => undefined },
    address: () => addressTowards(["127.0.0.1:1"]),
    sensors: () => ({ temperatures: "unknown", wear: "unknown" }),
    onChange: () => undefined,
  });

export const order = (work: NodeWork, things: Record<string, unknown>, leaseUntil = 0): void =>
  work.obey({ view: { ...emptyView, things }, carries: true, settled: true, leaseUntil });
