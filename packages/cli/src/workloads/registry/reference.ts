/** Names of container images, for commands. */
import { parseImageName, type ImageReference } from "@aether/node/internal/workloads/registry/reference";
import { throwAsFailure } from "../../base/terminal/input-fault.ts";

export { canonicalHost } from "@aether/core/internal/workloads/secret/registry-login";
export { dockerHub, type ImageReference } from "@aether/node/internal/workloads/registry/reference";

/** Throws a Failure. */
export function parseReference(text: string): ImageReference {
  try {
    return parseImageName(text);
  } catch (error) {
    return throwAsFailure(error);
  }
}
