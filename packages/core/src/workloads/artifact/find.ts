/** From what a person types to an artifact. */
import { reject, type Rejection } from "../../kernel/command.ts";
import type { Identity } from "../../kernel/event.ts";
import { qualified, tenantOf } from "../../kernel/tenancy.ts";
import type { World } from "../../kernel/world.ts";
import type { Tag } from "./events.ts";
import { hexOf, tagText } from "./names.ts";
import { artifacts, tagsFor, type ArtifactRow } from "./state.ts";

export interface Match {
  readonly digest: string;
  readonly row: ArtifactRow;
  readonly tag: Tag;
}

/** The tags that NAME, NAME:VERSION or at least 12 digits of a digest stand for: the newest first, temporary ones last. */
export function findArtifacts(world: World, reference: string, caller: Identity): readonly [Match, ...Match[]] | Rejection {
  const lookUp = (index: "name" | "tag" | "short", key: string): Match[] =>
    world.by(artifacts, index, key).flatMap(({ id, row }) => tagsFor(caller, row).map((tag) => ({ digest: id, row, tag })));
  const hex = reference.toLowerCase().replace(/^sha256:/, "");
  const byDigest = lookUp("short", hex.slice(0, 12)).filter(({ digest }) => hexOf(digest).startsWith(hex));
  if (new Set(byDigest.map(({ digest }) => digest)).size > 1)
    return reject("conflict", `several digests begin with ${hex}`, "give more digits");
  const stored = reference.replace(/^[^:]*/, (name) => qualified(name, tenantOf(caller)));
  const named = lookUp(reference.includes(":") ? "tag" : "name", stored).filter(({ tag }) => isNamed(tag, reference));
  const [first, ...rest] = (byDigest.length > 0 ? byDigest : named).toSorted(
    (a, b) => Number(a.tag.temporary) - Number(b.tag.temporary) || b.tag.uploaded - a.tag.uploaded,
  );
  return first === undefined ? noArtifact(reference) : [first, ...rest];
}

export const isNamed = (tag: Tag, reference: string): boolean => reference === tag.name || reference === tagText(tag);

export const noArtifact = (reference: string): Rejection =>
  reject("not_found", `there is no artifact ${JSON.stringify(reference.slice(0, 260))}`, "see: aether artifact list");
