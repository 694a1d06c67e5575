/** Data that an application would leave behind only because its path is made from a name that has changed. */
import type { World } from "../../kernel/world.ts";
import { services } from "../application/state.ts";
import type { Copy } from "./parts.ts";
import { listResources, type Sharing } from "./sharing.ts";

export interface Move {
  readonly kind: Sharing["kind"];
  readonly from: string;
  readonly to: string;
  /** The application's name in `from`. */
  readonly dataName: string;
}

const dataKinds: readonly Sharing["kind"][] = ["secret", "repository", "folder", "volume"];

export function findMoves(world: World, running: Copy, wanted: Copy): readonly Move[] {
  const formerNames = world.by(services, "application", wanted.name).flatMap(({ row }) => row.formerNames ?? []);
  const names = [...new Set([wanted.name, ...formerNames.flatMap((fullName) => fullName.split("/", 1))])];
  if (names.length === 1) return [];
  const listData = ({ parts }: Copy) => {
    const all = parts.flatMap((part) => listResources(world, part)).filter(({ kind }) => dataKinds.includes(kind));
    return new Map(all.map((resource) => [`${resource.kind}:${resource.name}`, resource]));
  };
  const before = listData(running);
  const after = listData(wanted);
  const left = [...before].flatMap(([key, resource]) => (after.has(key) ? [] : resource));
  const added = [...after].flatMap(([key, resource]) => (before.has(key) ? [] : resource));
  return added.flatMap(({ kind, name: to }) => {
    const moves = left.flatMap(({ kind: leftKind, name: from }) => {
      const dataName = leftKind === kind ? findReplacedName(names, from, to) : undefined;
      return dataName === undefined ? [] : { kind, from, to, dataName };
    });
    return moves.slice(0, 1);
  });
}

/** The name that `from` has where `to` has another of the names, if they differ in nothing else. A path may also have a name as plain text. */
function findReplacedName(names: readonly string[], from: string, to: string): string | undefined {
  // Names have only letters, digits and hyphens, so they are their own patterns.
  const isReplaced = (old: string, next: string): boolean =>
    new RegExp(`^${from.split(old).map(escapePattern).join(`(?:${old}|${next})`)}$`).test(to);
  return names.find((old) => names.some((next) => next !== old && isReplaced(old, next)));
}

const escapePattern = (text: string): string => text.replaceAll(/[^\w/-]/g, (sign) => `\\${sign}`);
