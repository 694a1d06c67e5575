/** The component `charts`. It puts the charts on the host, and installs none of them. */
import { chartsFolder, chartsSettings } from "@aether/core/internal/bundles/components/charts";
import type { Planner } from "../launcher/component.ts";
import { planEach, readSettings } from "../launcher/steps.ts";
import { filesBelow, planFolder } from "./folder.ts";

export const planCharts: Planner = (component, host, previous) => {
  const { trees, executables } = readSettings(chartsSettings, component);
  const earlier = previous === undefined ? [] : readSettings(chartsSettings, previous).trees;
  return planEach(new Set([...earlier, ...trees]), (tree) => {
    const files = filesBelow(component.files, `${tree}/`);
    const withModes = files.map((one) => (executables.includes(one.file.name) ? { ...one, mode: 0o755 } : one));
    return planFolder(host, `${chartsFolder}/${tree}`, withModes);
  });
};
