/** The private ports of one node, without the rest of its agent and without a cluster. */
import { writeFileSync } from "node:fs";
import type { PortPolicy } from "@aether/core/internal/cluster/cluster/view-key";
import type { Template } from "@aether/core/internal/workloads/spec/spec";
import { makeManualClock } from "@aether/raft/internal/driver/testing/manual-clock";
import { AgentFolder } from "../../../folder.ts";
import type { Task } from "../../runtime/runtime.ts";
import { assignmentOf } from "../../runtime/testing/task.ts";
import { PrivatePorts } from "../private-ports.ts";
import type { PortTable } from "../table.ts";

type Port = Omit<Template["ports"][number], "name" | "protocol">;

/** A task that has this number for both TCP and UDP. */
export function taskAt(number: number, port: Port, changes: Partial<Task> & Partial<Pick<Template, "kind">> = {}): Task {
  const { kind = "process", ...others } = changes;
  const ports = (["tcp", "udp"] as const).map((protocol) => ({ name: protocol, protocol, ...port }));
  const place = { id: `web.0.${number}`, folder: "/unused", artifacts: {}, volumes: {} };
  return { ...assignmentOf({ kind, ports }), ...place, host: "192.0.2.2", ports: { tcp: number, udp: number }, ...others };
}

export class Rig {
  readonly ports: PrivatePorts;
  readonly endpoints = new Map<string, unknown>();
  readonly logged: string[] = [];
  isEngineDown = false;

  /** A second one of the same folder is the agent after a restart. `tasks` are those that it finds running. */
  constructor(dataDir: string, table: PortTable, tasks: readonly Task[] = []) {
    const folder = new AgentFolder(dataDir, {
      writeDurably: async (path, content) => writeFileSync(path, content),
      takeLock: () => Promise.reject(new Error("unused")),
    });
    const record = (event: string): void => void this.logged.push(event);
    const options = {
      node: "a1",
      folder,
      clock: makeManualClock(),
      log: { info: record, warn: record },
      address: async () => tasks[0]?.host ?? "192.0.2.2",
      tasks: () => tasks,
      endpoints: this.endpoints,
      onChange: () => undefined,
    };
    this.ports = new PrivatePorts(options, table, async (_, tenant) => {
      if (this.isEngineDown) throw new Error("the engine does not answer");
      return [tenant === null ? "10.89.0.0/24" : "10.89.1.0/24"];
    });
  }

  obey(policy: Partial<PortPolicy> = {}, labels: Readonly<Record<string, string>> = {}, more: object = {}): void {
    const things = { "agent/a1": { labels }, "cluster/test": { privatePorts: false, allowFrom: [], ...policy }, ...more };
    this.ports.obey({ epoch: { generation: 1, index: 1 }, things, refused: [] });
  }
}
