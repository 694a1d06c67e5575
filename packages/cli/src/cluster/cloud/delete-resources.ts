/** Finds and deletes what Aether has created at a vendor beside machines. Only labels decide what is Aether's. */
import { resourceKinds, type CloudResource, type ResourceKind } from "@aether/cloud/internal/contract/infrastructure";
import type { CloudProvider, Labels } from "@aether/cloud/internal/contract/provider";
import type { CreatedResources } from "@aether/core/internal/config/created-resources";
import { attempt, provider, toFailure } from "../../base/provider/provider-call.ts";
import { createdKeyOf, kindText, resourceText } from "./resource-text.ts";

export interface FoundResources {
  /** In the order of deletion. */
  readonly resources: readonly CloudResource[];
  /** The kinds that these credentials may not list. */
  readonly unlisted: readonly ResourceKind[];
}

/** A missing permission is a failure only for a kind that is known to be `created`, because that resource would be left behind. */
export async function findResources(
  { infrastructure }: CloudProvider,
  selector: Labels,
  created?: CreatedResources,
): Promise<FoundResources> {
  const resources: CloudResource[] = [];
  const unlisted: ResourceKind[] = [];
  if (infrastructure === undefined) return { resources, unlisted };
  for (const kind of resourceKinds) {
    const asked = await attempt(infrastructure.list(kind, selector));
    if ("done" in asked) {
      resources.push(...asked.done);
      continue;
    }
    const isForbidden = asked.error._tag === "Auth" && asked.error.kind === "forbidden";
    const isKnown = created?.[createdKeyOf(kind)] !== undefined;
    if (!isForbidden || isKnown) throw toFailure(asked.error);
    unlisted.push(kind);
  }
  return { resources, unlisted };
}

/** Empty if all kinds were listed. */
export const unlistedWarning = ({ unlisted }: FoundResources): string =>
  unlisted.length === 0
    ? ""
    : `warning: these credentials may not look for a ${unlisted.map(kindText).join(", ")} that Aether has created\n`;

/** One after the other, because each may use those after it. The machines must be gone. */
export async function deleteResources(
  { infrastructure }: CloudProvider,
  resources: readonly CloudResource[],
  report: (text: string) => void,
): Promise<void> {
  if (infrastructure === undefined) return;
  for (const resource of resources) {
    report(`deleting the ${resourceText(resource)}`);
    await provider(infrastructure.delete(resource));
  }
}
