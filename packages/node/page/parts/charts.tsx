/** A node's telemetry over time. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { KeptMeasure } from "@aether/core/internal/monitoring/telemetry/measures";
import type { Series } from "@aether/core/internal/monitoring/telemetry/routes";
import { isPast, shown } from "../data/state.ts";
import { useRead } from "../data/use-read.ts";
import { withQuery } from "../text/place.ts";
import { Card, Empty, Loaded } from "./basics.tsx";
import { Chart, chosenRange, hasValues } from "./chart.tsx";

/** Title, unit, and the least that the scale reaches. */
const measures: Readonly<Record<KeptMeasure, readonly [string, string, number]>> = {
  cpu: ["CPU", "%", 100],
  memory: ["Memory", "%", 100],
  disk: ["Fullest disk", "%", 100],
  load: ["Load", "", 1],
  temperature: ["Hottest sensor", " °C", 100],
  cpuPressure: ["CPU pressure", "%", 10],
  memoryPressure: ["Memory pressure", "%", 10],
  ioPressure: ["I/O pressure", "%", 10],
};

export function Charts({ node }: { readonly node: string }) {
  const { lastMs, maxAgeMs, choice } = chosenRange(["15m", "2h", "1d", "14d"]);
  const read = useRead<Series>(withQuery(apiPaths.telemetry.series(node), { lastMs, to: isPast() ? shown().now : null }), {
    maxAgeMs,
  });
  return (
    <Card title="Telemetry" tools={choice}>
      <Loaded read={read}>
        {(series) => {
          const known = (Object.keys(measures) as KeptMeasure[]).filter((measure) => hasValues({ values: series[measure] }));
          if (known.length === 0) return <Empty>No samples in this range. A running agent sends one every 10 seconds.</Empty>;
          return (
            <div class="charts">
              {known.map((measure) => {
                const [title, unit, top] = measures[measure];
                return <Chart key={measure} {...{ title, unit, top, series }} lines={[{ values: series[measure] }]} />;
              })}
            </div>
          );
        }}
      </Loaded>
    </Card>
  );
}
