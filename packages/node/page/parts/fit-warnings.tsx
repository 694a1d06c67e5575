/** What of a plan would find no node. */
import type { Fit } from "@aether/core/internal/sources/apply/shapes";
import { counted } from "../text/words.ts";
import { Callout } from "./basics.tsx";

export const FitWarnings = ({ of: fit }: { readonly of: Fit }) => (
  <>
    {fit.waiting.map(({ name, placed, instances, reasons }) => (
      <Callout
        tone="warn"
        text={`${name} would wait: ${placed} of ${counted(instances, "instance")} would find a node. ${reasons.join("; ")}`}
      />
    ))}
  </>
);
