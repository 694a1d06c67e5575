/** Where a service is reached without a route. */
import { publishedPortsOf } from "@aether/core/internal/workloads/spec/private-ports";
import type { WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import { someOf } from "@aether/core/internal/kernel/text/some-of";

const addressesMax = 3;

export const publishedPortLines = ({ spec, instances }: WorkloadShown): readonly string[] =>
  publishedPortsOf(spec.template, spec.tenant).flatMap(({ name }) => {
    const all = instances.filter(({ ready }) => ready).flatMap(({ addresses }) => addresses[name] ?? []);
    return all.length === 0 ? [] : `port ${name} is published at ${someOf(all, addressesMax)}`;
  });
