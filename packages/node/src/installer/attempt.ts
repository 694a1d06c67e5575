/** One attempt at a plan: its steps are shown, and reported to the cluster before they start. */
import { factText } from "@aether/core/internal/metal/hardware/facts";
import type { Disk } from "@aether/core/internal/metal/hardware/inventory";
import { stepRepeatMs } from "@aether/core/internal/metal/install-protocol/calls";
import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import type { Host } from "../host/boot/host.ts";
import { Refused, type Cluster } from "./cluster.ts";
import type { Progress } from "./disk/write.ts";
import { faultText, InstallFault } from "./fault.ts";
import type { Origin } from "./origin.ts";

/** Everything that the installer needs to carry out an order. `box` is this machine, and `inform` writes a line to its console. */
export interface Bench {
  readonly box: Host;
  readonly cluster: Pick<Cluster, "call" | "download">;
  readonly inform: (text: string) => void;
  readonly origin: Origin;
  /** The disks as this boot has reported them. The first attempt compares the real disks with them, and empties the list. */
  readonly reported: Disk[];
  /** The members, for the agent. */
  readonly addresses: readonly string[];
}

export type Step = <T>(name: string, doing: string, work: (progress: Progress) => Promise<T>) => Promise<T>;

const progressMs = 5_000;
const errorChars = 480;

/** Runs steps, and repeats the report of a long one. If the cluster has withdrawn the plan, the step ends at its next progress call. */
export const createStepRunner =
  ({ cluster, inform }: Bench, plan: string): Step =>
  async (step, doing, work) => {
    await cluster.call("step", { plan, step });
    inform(doing);
    let shownAt = performance.now();
    let isReporting = false;
    let withdrawn: Error | undefined;
    const timer = setInterval(() => {
      if (isReporting) return;
      isReporting = true;
      cluster.call("step", { plan, step }).then(
        () => (isReporting = false),
        (error: Error) => (withdrawn = error),
      );
    }, stepRepeatMs);
    try {
      return await work((bytes, total) => {
        if (withdrawn !== undefined) throw withdrawn;
        if (performance.now() - shownAt < progressMs) return;
        shownAt = performance.now();
        inform(`${doing}: ${Math.floor((100 * bytes) / total)} % of ${bytesText(total)}`);
      });
    } catch (error) {
      const failure = { plan, step, error: factText(faultText(error), errorChars), final: error instanceof InstallFault };
      if (!(error instanceof Refused && error === withdrawn)) await cluster.call("step", failure).catch(() => undefined);
      throw error;
    } finally {
      clearInterval(timer);
    }
  };
