import { variable } from "@aether/core/internal/delivery/discovery/variables";
import { isPlugged } from "@aether/core/internal/workloads/spec/storage";
import { volumePathOf } from "../runtime/account.ts";
import type { Inputs, Task } from "../runtime/runtime.ts";
import { atOwnAddress } from "../runtime/own-interface.ts";

/** The environment variables that tell an instance about itself. Ports and paths are as the instance sees them. */
export function ownVariables(task: Task, node: string): Inputs["environment"] {
  const { workload, slot, host, ports: numbers, dueAt, template } = atOwnAddress(task);
  const ports = template.ports.map(({ name, to }) => [`AETHER_PORT_${variable(name)}`, String(to ?? numbers[name])] as const);
  const volumes = template.volumes
    .filter((entry) => !isPlugged(entry))
    .map(
      ({ name, path }) =>
        [`AETHER_VOLUME_${variable(name)}`, template.kind === "process" ? volumePathOf(task, name) : path] as const,
    );
  return {
    AETHER_WORKLOAD: workload,
    AETHER_INSTANCE: `${workload}.${slot}`,
    AETHER_EPOCH: `${task.generation}.${task.index}`,
    AETHER_NODE: node,
    AETHER_HOST: task.nic === undefined ? host : (task.nic.address ?? "0.0.0.0"),
    ...(task.resolver && template.kind !== "vm" && { AETHER_DNS: task.resolver.address }),
    ...task.serviceVariables,
    ...(dueAt === null ? {} : { AETHER_DUE_AT: new Date(dueAt).toISOString() }),
    ...(ports[0] && { PORT: ports[0][1] }),
    ...Object.fromEntries([...ports, ...volumes]),
  };
}
