import type { ObjectShown } from "@aether/core/internal/sources/object/routes";
import { clientOf, type Api } from "../base/context/api.ts";

/** All objects that the caller may see, page by page. */
export async function readObjects(api: Api): Promise<readonly ObjectShown[]> {
  const objects: ObjectShown[] = [];
  for (let after: string | undefined = ""; after !== undefined;) {
    const page: { objects: readonly ObjectShown[]; next?: string } = await clientOf(api).objects.list({
      query: { after },
      timeoutMs: 60_000,
    });
    objects.push(...page.objects);
    after = page.next;
  }
  return objects;
}
