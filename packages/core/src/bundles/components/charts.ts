/** The settings of the component `charts`. Its files are named TREE/PATH. */
import { list, record, relativePath, text } from "../format/shape.ts";

/** Aether OnRamp's playbooks look for charts here. */
export const chartsFolder = "/var/lib/aether-ops/helm-charts";

export const chartTreeName = text(/^[A-Za-z0-9][\w.-]*$/, "a folder's name of letters, digits and . _ -", 100);

export const chartsSettings = record({
  trees: list(chartTreeName),
  /** The files that get the mode 0755. */
  executables: list(relativePath, { most: 20_000 }),
});
