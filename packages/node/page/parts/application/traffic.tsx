/** The requests, errors and latency of an application's services, as the entrances count them. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { TrafficSeries } from "@aether/core/internal/monitoring/telemetry/routes";
import { setFilter } from "../../data/navigation.ts";
import { state } from "../../data/state.ts";
import { useRead } from "../../data/use-read.ts";
import { withQuery } from "../../text/place.ts";
import { Card, Empty, Loaded } from "../basics.tsx";
import { Chart, chosenRange, hasValues } from "../chart.tsx";
import type { ServiceShown } from "@aether/core/internal/delivery/application/shapes";
import { nameInApplication } from "@aether/core/internal/workloads/names/words";

/** `services` have routes. */
export function Traffic({ services }: { readonly services: readonly ServiceShown[] }) {
  const chosen = services.find(({ name }) => name === state.place.query["service"]) ?? services[0]!;
  const service = chosen.name;
  const { lastMs, maxAgeMs, choice } = chosenRange();
  const read = useRead<TrafficSeries>(withQuery(apiPaths.telemetry.traffic(service), { lastMs }), { maxAgeMs });
  const chooser = services.length > 1 && (
    <select aria-label="Service" value={service} onChange={(event) => setFilter("service", event.currentTarget.value)}>
      {services.map((each) => (
        <option key={each.name} value={each.name}>
          {nameInApplication(each)}
        </option>
      ))}
    </select>
  );
  return (
    <Card title={`Traffic of ${nameInApplication(chosen)}`} tools={[chooser, choice]}>
      <Loaded read={read}>
        {(series) => {
          const { requests, errors, p50Ms, p95Ms } = series;
          if (!hasValues({ values: requests }))
            return <Empty>No samples in this range. The entrances are read every 10 seconds.</Empty>;
          const failed = requests.map((all, at) => all && (100 * (errors[at] ?? 0)) / all);
          const latency = [
            { name: "median", values: p50Ms },
            { name: "p95", values: p95Ms },
          ];
          return (
            <div class="charts wide">
              <Chart title="Requests" unit="/s" top={1} series={series} lines={[{ values: requests }]} />
              <Chart title="Errors" unit="%" top={1} series={series} lines={[{ values: failed }]} />
              <Chart title="Latency" unit=" ms" top={10} series={series} lines={latency} beginsWith={requests} />
            </div>
          );
        }}
      </Loaded>
    </Card>
  );
}
