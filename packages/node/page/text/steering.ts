/** What a person may do to a deployment. A test holds this against the rules of core. */
import type { DeploymentSummary } from "@aether/core/internal/delivery/application/shapes";

export type Verb = "promote" | "pause" | "resume" | "complete" | "rollback";

export function allowedVerbs({
  state,
  waitsFor,
  split,
}: Pick<DeploymentSummary, "state" | "waitsFor" | "split">): readonly Verb[] {
  switch (state) {
    case "queued":
      return ["rollback"];
    case "preparing":
    case "shifting":
      return ["pause", "rollback"];
    case "observing":
      return ["promote", "pause", "rollback"];
    case "holding":
      return ["complete", "pause", "rollback"];
    case "waiting":
      if (waitsFor === "gate") return ["promote", "rollback"];
      if (waitsFor === "proxy-behind") return ["rollback"];
      return split < 10_000 ? ["promote", "resume", "rollback"] : ["resume", "rollback"];
    default:
      return [];
  }
}
