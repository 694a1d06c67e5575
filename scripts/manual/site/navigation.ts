/**
 * The site's navigation, read from the manual's own indexes. Each `##` of the front page is a part. A table's row whose first cell is plain
 * text is a group. Below a folder's README.md come the pages of that folder to which it links, grouped in the same way.
 */
import { basename, dirname } from "node:path";
import { readLinks } from "../markdown.ts";

export const frontPage = "docs/README.md";

export type ReadPage = (path: string) => string;

/** A group has no `path`. */
export interface Entry {
  readonly title: string;
  readonly path?: string;
  readonly children: readonly Entry[];
}

/** The parts. A page stands where it is first listed; the front page's introduction and links to a heading list nothing. */
export function readNavigation(read: ReadPage): readonly Entry[] {
  const listed = new Set([frontPage]);

  function listPages(index: string, text: string, folder: string): readonly Entry[] {
    const links = readLinks(index, text).filter(({ path, anchor }) => path.endsWith(".md") && anchor === "");
    const paths = [...new Set(links.map(({ path }) => path))].filter((path) => path.startsWith(folder) && !listed.has(path));
    for (const path of paths) listed.add(path);
    return paths.map((path) => {
      const children = basename(path) === "README.md" ? readIndex(path) : [];
      return { title: readTitle(path, read), path, children };
    });
  }

  function readIndex(index: string): readonly Entry[] {
    const lines = read(index).split("\n");
    return lines.flatMap((line) => readLine(index, line, `${dirname(index)}/`));
  }

  function readLine(index: string, line: string, folder: string): readonly Entry[] {
    const pages = listPages(index, line, folder);
    const group = /^\| ([^[|]+) \|/.exec(line)?.[1];
    return group === undefined || pages.length < 2 ? pages : [{ title: group, children: pages }];
  }

  const sections = read(frontPage).split(/^## /m).slice(1);
  return sections.map((section) => {
    const [title = "", ...lines] = section.split("\n");
    return { title, children: lines.flatMap((line) => readLine(frontPage, line, "")) };
  });
}

export const readTitle = (path: string, read: ReadPage): string => /^# (.+)/m.exec(read(path))?.[1] ?? path;

export const listPaths = (entries: readonly Entry[]): readonly string[] =>
  entries.flatMap(({ path, children }) => [...(path === undefined ? [] : [path]), ...listPaths(children)]);

/** As mdBook's SUMMARY.md. */
export function formatSummary(parts: readonly Entry[]): string {
  const formatEntry = ({ title, path = "", children }: Entry): readonly string[] => [
    `- [${title}](${path})`,
    ...children.flatMap(formatEntry).map((line) => `  ${line}`),
  ];
  const lines = parts.flatMap(({ title, children }) => ["", `# ${title}`, "", ...children.flatMap(formatEntry)]);
  return ["# Summary", "", `[The manual](${frontPage})`, ...lines, ""].join("\n");
}
