/** The links and anchors of a Markdown page, by the rules of GitHub. */
import { dirname, join } from "node:path";

export interface Link {
  /** From 1. */
  readonly line: number;
  readonly label: string;
  /** Relative to the top of the checkout, without a trailing slash. */
  readonly path: string;
  /** Without `#`; empty when the link has none. */
  readonly anchor: string;
}

/** Keeps the line ends, so that lines keep their numbers. */
const blankOut = (text: string): string => text.replaceAll(/[^\n]/g, " ");
const removeBlocks = (page: string): string => page.replaceAll(/^ *(`{3,}).*\n[^]*?^ *\1$|<!--[^]*?-->/gm, blankOut);

export const findLine = (text: string, offset: number): number => text.slice(0, offset).split("\n").length;

/** The page's links and images that stay inside the checkout. */
export function readLinks(file: string, page: string): readonly Link[] {
  const prose = removeBlocks(page);
  // Brackets in inline code are no syntax, as in [`[[jobs]]`](…).
  const syntax = prose.replaceAll(/(`+).+?\1/g, blankOut);
  const inline = syntax.matchAll(/\[(?<label>(?:[^[\]]|\[[^[\]]*\])*)\]\((?<target>[^)\s]+)(?: "[^"]*")?\)/dg);
  const defined = syntax.matchAll(/^\[(?<label>[^\]]+)\]: +(?<target>\S+)$/dgm);
  return [...inline, ...defined].flatMap((match) => {
    const target = match.groups?.["target"] ?? "";
    if (/^[a-z]+:/.test(target)) return [];
    const [relative = "", anchor = ""] = decodeURI(target).split("#");
    const path = relative === "" ? file : join(dirname(file), relative).replace(/\/$/, "");
    const label = prose.slice(...(match.indices?.groups?.["label"] ?? [0, 0]));
    return [{ line: findLine(prose, match.index), label, path, anchor }];
  });
}

/** One for each heading, and for each `<a id="…">`. A repeated heading gets -1, -2 and so on. */
export function readAnchors(page: string): ReadonlySet<string> {
  const anchors = new Set<string>();
  for (const [, heading = ""] of removeBlocks(page).matchAll(/^#{1,6} +(.*?) *$/gm)) {
    const name = heading
      .replaceAll(/\[([^\]]*)\]\([^)]*\)/g, "$1")
      .toLowerCase()
      .replaceAll(/[^\p{L}\p{N} _-]/gu, "")
      .replaceAll(" ", "-");
    let anchor = name;
    for (let count = 1; anchors.has(anchor); count++) anchor = `${name}-${count}`;
    anchors.add(anchor);
  }
  for (const [, id = ""] of removeBlocks(page).matchAll(/<a id="([^"]+)">/g)) anchors.add(id);
  return anchors;
}
