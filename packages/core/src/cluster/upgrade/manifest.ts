/** Reads `release.json` of a bundle. Without a Schema, because agents read it too. */
import { isCount, isRecord, parseJson } from "../../kernel/json.ts";
import type { AetherRelease } from "./release.ts";
import { isReleaseId } from "./release-id.ts";

/** Null when the text is no manifest. Fields of later releases are ignored. */
export function parseAetherRelease(json: string): AetherRelease | null {
  const manifest = parseJson(json);
  if (!isRecord(manifest) || !isRecord(manifest["levels"])) return null;
  const { id, version, node, platform, nodeOptions } = manifest;
  const { oldest, newest } = manifest["levels"];
  if (!isReleaseId(id) || !isReleaseId(version) || !isText(node, 64) || !isText(platform, 64)) return null;
  if (!isLevel(oldest) || !isLevel(newest)) return null;
  if (!Array.isArray(nodeOptions) || !nodeOptions.every((option): option is string => isText(option, 256))) return null;
  return { id, version, node, platform, levels: { oldest, newest }, nodeOptions };
}

const isText = (value: unknown, charsMax: number): value is string => typeof value === "string" && value.length <= charsMax;
const isLevel = (value: unknown): value is number => isCount(value) && value > 0;
