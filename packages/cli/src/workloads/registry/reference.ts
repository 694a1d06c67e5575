/** Names of container images, for commands. */
import { parseImageName, type ImageReference } from "@aether/node/internal/workloads/registry/reference";
import { throwAsFailure } from "../../base/terminal/input-fault.ts";

/** Throws a Failure. */
export function parseReference(text: string): ImageReference {
  try {
    return parseImageName(text);
  } catch (error) {
    return throwAsFailure(error);
  }
}
