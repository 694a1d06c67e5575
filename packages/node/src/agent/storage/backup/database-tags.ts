/** The tags that make a backup the base backup of a database (docs/internals/storage.md). */
import { engineNames } from "@aether/core/internal/storage/database/kinds";
import { pieceIdPattern } from "@aether/core/internal/storage/job/limits";
import type { BackupDatabase } from "@aether/core/internal/storage/job/shapes";
import { asCount, type Stored } from "./restic-output.ts";

/** The path is in base64url, because restic splits tags at commas. */
export function databaseTags({ engine, version, path, logAfter, endedAt }: BackupDatabase): readonly string[] {
  const log = logAfter === undefined ? [] : [`log-after=${logAfter}`];
  return [`database=${engine}:${version}:${Buffer.from(path).toString("base64url")}`, `ended=${endedAt}`, ...log];
}

/** A repository may hold anything, so a path that leaves the volume makes no base backup. */
export function databaseOf({ tags }: Pick<Stored, "tags">): BackupDatabase | undefined {
  const [, name, version = "", encoded = ""] = /^(\w+):([\d.]{1,16}):([\w-]{0,1024})$/.exec(tags.get("database") ?? "") ?? [];
  const engine = engineNames.find((each) => each === name);
  const path = Buffer.from(encoded, "base64url").toString();
  const isInside = path === "" || path.split("/").every((part) => !["", ".", ".."].includes(part) && !part.includes("\0"));
  const endedAt = asCount(Number(/^\d{1,13}$/.exec(tags.get("ended") ?? "")?.[0]));
  if (engine === undefined || !isInside || endedAt === 0) return undefined;
  const logAfter = tags.get("log-after") ?? "";
  return { engine, version, path, ...(pieceIdPattern.test(logAfter) && { logAfter }), endedAt };
}
