/** The CPU and memory of a workload's instances over time. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { InstanceSeries } from "@aether/core/internal/monitoring/telemetry/routes";
import type { InstanceShown, WorkloadShown } from "@aether/core/internal/workloads/workload/shapes";
import type * as topic from "@aether/core/internal/workloads/placement/usage-topic";
import { useRead } from "../../data/use-read.ts";
import { withQuery } from "../../text/place.ts";
import { numberText } from "../../text/words.ts";
import { Card, Empty, Loaded } from "../basics.tsx";
import { Chart, chosenRange, hasValues } from "../chart.tsx";

const linesMax: typeof topic.seriesPerQuestion = 10;

interface UsageProps {
  readonly workload: WorkloadShown;
  readonly instances: readonly InstanceShown[];
}

/** An instance with a limit of its own may use more than it reserves. */
const highest = (reserved: number, lines: readonly { readonly values: readonly (number | null)[] }[]): number =>
  lines.flatMap(({ values }) => values).reduce<number>((top, value) => Math.max(top, Math.ceil(value ?? 0)), reserved || 1);

export function Usage({ workload: { name, spec }, instances }: UsageProps) {
  const { lastMs, maxAgeMs, choice } = chosenRange();
  const placements = instances.slice(0, linesMax).map(({ placement }) => placement);
  const read = useRead<InstanceSeries>(withQuery(apiPaths.telemetry.instances(name), { placements: placements.join(), lastMs }), {
    maxAgeMs,
  });
  const { cpuMillis, memoryBytes } = spec.template.resources;
  const isLarge = memoryBytes > 4 * 2 ** 30;
  const unit = isLarge ? "GiB" : "MiB";
  const unitBytes = isLarge ? 2 ** 30 : 2 ** 20;
  return (
    <Card title="CPU and memory" tools={choice}>
      <Loaded read={read}>
        {(series) => {
          const lines = (column: "cpuMillis" | "memoryBytes", divisor: number) =>
            series.instances.map((one) => ({ name: one.name, values: one[column].map((value) => value && value / divisor) }));
          const cpu = lines("cpuMillis", 10);
          const memory = lines("memoryBytes", unitBytes);
          if (!memory.some(hasValues))
            return <Empty>No samples in this range. Each agent measures what runs, and keeps a day of it.</Empty>;
          const cpuTop = cpuMillis / 10;
          const memoryTop = memoryBytes / unitBytes;
          return (
            <div class="charts wide">
              <Chart
                title={`CPU, ${numberText(cpuTop)}% of a core reserved`}
                unit="%"
                top={spec.template.cpuLimitMillis === undefined ? cpuTop || 1 : highest(cpuTop, cpu)}
                series={series}
                lines={cpu}
              />
              <Chart
                title={`Memory, ${numberText(memoryTop)} ${unit} reserved`}
                unit={` ${unit}`}
                top={spec.template.memoryLimitBytes === undefined ? memoryTop || 1 : highest(memoryTop, memory)}
                series={series}
                lines={memory}
              />
            </div>
          );
        }}
      </Loaded>
      {instances.length > linesMax && (
        <p class="more">These are the first {linesMax}. Choose any other in the list of instances.</p>
      )}
    </Card>
  );
}
