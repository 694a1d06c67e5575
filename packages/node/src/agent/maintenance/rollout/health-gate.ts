/**
 * The health gate of a trial: no new host faults, and all probes pass. The step before it ensures a fresh session; the cluster checks the
 * instances.
 */
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import type { Probe } from "@aether/core/internal/maintenance/rollout/protocol";
import type { RolloutPorts } from "./ports.ts";
import type { Trial } from "./trial-note.ts";

/** What keeps the gate closed now, or null. What cannot be found out closes it too. */
export async function findFault(
  p: Pick<RolloutPorts, "hostFaults" | "probe">,
  { faultsBefore, order }: Trial,
  signal: AbortSignal,
): Promise<string | null> {
  const ofHost = p.hostFaults().then(
    (faults) => faults.filter((fault) => !faultsBefore.includes(fault)),
    (error: unknown) => [errorText(error)],
  );
  const ofProbes = order.probes.map((probe) =>
    p.probe(probe, signal).then(
      () => [],
      (error: unknown) => [`the probe ${formatProbe(probe)} fails: ${errorText(error)}`],
    ),
  );
  const faults = (await Promise.all([ofHost, ...ofProbes])).flat();
  if (faults.length === 0) return null;
  return `${faults.slice(0, 3).join("; ")}${faults.length > 3 ? `; and ${faults.length - 3} more` : ""}`;
}

function formatProbe(probe: Probe): string {
  const text = probeTarget(probe);
  return text.length > 100 ? `${text.slice(0, 100)}…` : text;
}

function probeTarget(probe: Probe): string {
  if ("http" in probe) return probe.http;
  if ("tcp" in probe) return probe.tcp;
  // Viewers read the message, and not the arguments.
  return probe.command[0] ?? "";
}
