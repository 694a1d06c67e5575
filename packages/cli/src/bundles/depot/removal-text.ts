/** What `aether bundle uninstall` and `aether bundle status` say of a removal. */
import type { RoleRemovalAnswer } from "@aether/core/internal/bundles/role-removal/routes";
import { Failure } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";

export function formatRemoval({ node, role, state, why, kept }: RoleRemovalAnswer): string {
  const sentences = {
    removing: `the role ${role} is being removed from ${node}`,
    removed: `removed the role ${role} from ${node}`,
    absent: `${node} does not have the role ${role}`,
    failed: `the role ${role} is still on ${node}`,
  };
  const staying = kept.length === 0 ? [] : ["these stay on the host:", ...kept.map((line) => `  ${line}`)];
  return [`${sentences[state]}${why === "" ? "" : `: ${why}`}`, ...staying].map((line) => printable(line)).join("\n");
}

export const unlessMissing = <A>(answer: Promise<A>): Promise<A | undefined> =>
  answer.catch((error: unknown) => {
    if (error instanceof Failure && error.reason === "not_found") return undefined;
    throw error;
  });
