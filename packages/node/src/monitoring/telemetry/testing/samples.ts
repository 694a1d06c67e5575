import { measureNames, type Measures, type NodeSample } from "@aether/core/internal/monitoring/telemetry/measures";

/** Measures that are not given are unknown. */
export const sampleOf = (name: string, given: Partial<Measures>, ageMs = 0): NodeSample => ({
  name,
  ageMs,
  measures: Object.fromEntries(measureNames.map((measure) => [measure, given[measure] ?? null])) as Measures,
});
