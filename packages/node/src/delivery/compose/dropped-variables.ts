import type { ClusterState } from "./cluster-state.ts";
import { serviceName } from "./convert/names.ts";
import { child, ComposeFault, entriesOf } from "./read/tree.ts";
import type { ComposeInput } from "./to-blueprint.ts";

/**
 * Compose leaves a name without a value out if nothing sets it. A service that runs with that variable would lose it, only because
 * another computer deploys it. A commit is the same everywhere.
 */
export function findDroppedVariables({ project, computer }: ComposeInput, { specs }: ClusterState): readonly ComposeFault[] {
  if (computer.commit !== undefined) return [];
  return [...project.services].flatMap(([key, service]) => {
    const running = specs.get(serviceName(project, key))?.template.environment ?? {};
    return [...entriesOf(child(service, "environment"))]
      .filter(([name, { value }]) => value === null && Object.hasOwn(running, name))
      .map(
        ([name, { place }]) =>
          new ComposeFault(
            place,
            `${name} is not set, and ${key} runs with it`,
            `set ${name} in .env, or remove it from the file`,
          ),
      );
  });
}
