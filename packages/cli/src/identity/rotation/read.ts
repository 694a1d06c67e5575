/** The newest rotation, for commands that only show it or need its CAs. */
import type { RotationShown } from "@aether/core/internal/identity/rotation/routes";
import { clientOf, type Api } from "../../base/context/api.ts";
import { Failure } from "../../base/terminal/failure.ts";

export const readRotation = async (api: Api, query = "", timeoutMs = 10_000): Promise<RotationShown | null> =>
  (await clientOf(api).rotation.get({ query: Object.fromEntries(new URLSearchParams(query)), timeoutMs })).rotation;

/** As the member that answers knows it. Null also when none answers, or it is of a release without rotations. */
export const findRotation = (api: Api, timeoutMs?: number): Promise<RotationShown | null> =>
  readRotation(api, "?consistency=stale", timeoutMs).catch((error: unknown) => {
    if (error instanceof Failure) return null;
    throw error;
  });

/** The CAs that a context may have forgotten, each with the last entry in which it counts. */
export function retiredCas(rotation: RotationShown | null): readonly { readonly certificate: string; readonly upTo: number }[] {
  if (rotation === null) return [];
  return rotation.phase === "retiring" ? [...rotation.retired, { ...rotation.previous, upTo: Infinity }] : rotation.retired;
}
