/** Whatever a page, a hint or a comment sends its reader to exists. Links to the web are not followed. */
import { readFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { describe, expect, it } from "vitest";
import { isWithin, listFiles, root } from "../suites/tree.ts";
import { findLine, readAnchors, readLinks } from "./markdown.ts";

const files = listFiles();
const read = (file: string): string => readFileSync(join(root, file), "utf8");
const listFoldersAbove = (path: string): readonly string[] =>
  dirname(path) === "." ? [] : [dirname(path), ...listFoldersAbove(dirname(path))];
const paths = new Set([...files, ...files.flatMap(listFoldersAbove)]);

/** Records of earlier releases name the pages of their time. */
const frozen = ["fixtures/releases", "fixtures/events", "fixtures/guide"];
const current = files.filter((file) => !frozen.some((folder) => isWithin(file, folder)));
const pages = current.filter((file) => file.endsWith(".md"));
const anchors = new Map(files.filter((file) => file.endsWith(".md")).map((file) => [file, readAnchors(read(file))]));
const links = pages.flatMap((file) => readLinks(file, read(file)).map((link) => ({ file, ...link })));

/** Named as sources: they lie in the repositories of Firecracker, QEMU and Dell. */
const ofOtherProjects = new Set(["docs/vsock.md", "docs/interop/qcow2.rst", "docs/apib"]);

interface Reference {
  readonly file: string;
  readonly line: number;
  readonly path: string;
  readonly anchor: string;
}

function listBroken(references: readonly Reference[]): readonly string[] {
  return references.flatMap(({ file, line, path, anchor }) => {
    if (ofOtherProjects.has(path)) return [];
    if (!paths.has(path)) return [`${file}:${line}: there is no ${path}`];
    return anchor === "" || anchors.get(path)?.has(anchor) === true ? [] : [`${file}:${line}: ${path} has no #${anchor}`];
  });
}

/** `pattern` has the groups path and anchor. */
function findMentions(sources: readonly string[], pattern: RegExp): readonly Reference[] {
  return sources.flatMap((file) => {
    const text = read(file);
    return [...text.matchAll(pattern)].map(({ 1: path = "", 2: anchor = "", index }) => ({
      file,
      line: findLine(text, index),
      path: path.replace(/[./]+$/, ""),
      anchor,
    }));
  });
}

describe("links in Markdown files", () => {
  it("lead to a file, and to a heading that it has", () => {
    expect(links.length).toBeGreaterThan(500);
    expect(listBroken(links)).toEqual([]);
  });

  it("are not labelled with the name of another page", () => {
    const wrong = links.filter(({ label, path }) => /^[\w./-]+\.md$/.test(label) && basename(label) !== basename(path));
    expect(wrong.map(({ file, line, label, path }) => `${file}:${line}: ${label} leads to ${path}`)).toEqual([]);
  });
});

describe("paths in text", () => {
  it("of the manual, in hints, comments and example files, exist", () => {
    const sources = current.filter((file) => /\.(tsx?|js|json|toml|ya?ml|sh|service|\d)$|^\.ci\/run$/.test(file));
    const mentions = findMentions(sources, /(?<![\w/.-])(docs\/[\w./-]*(?:\.\w+|\/))(?:#([\w-]+))?(?![\w/$*-])/g);
    expect(mentions.length).toBeGreaterThan(100);
    expect(listBroken(mentions)).toEqual([]);
  });

  it("of the checkout, on pages, exist", () => {
    // Capitals and wildcards stand for any name.
    const isPattern = (path: string): boolean => /[*…<{]|\/[A-Z]{3,}(?<!README)(?:[./-]|$)/.test(path);
    const isBuilt = (path: string): boolean => /\/(?:dist|built)\b/.test(path);
    const whole = findMentions(
      pages,
      /(?<![\w/.-])((?:packages|fixtures|bench|docs|scripts|packaging|\.ci)\/[\w./*…<{-]+)(?:#([\w-]+))?/g,
    );
    const short = findMentions(pages, /`((?:core|raft|store|cloud|node|cli|sim|system)\/src\/[\w./*…<{-]+)/g);
    const mentions = [...whole, ...short.map((mention) => ({ ...mention, path: `packages/${mention.path}` }))];
    expect(mentions.length).toBeGreaterThan(100);
    expect(listBroken(mentions.filter(({ path }) => !isPattern(path) && !isBuilt(path)))).toEqual([]);
  });
});

it("each page of the manual is in its index, or in the index of a folder that the page lies in", () => {
  const isListed = (page: string): boolean =>
    links.some(({ file, path }) => path === page && file !== page && basename(file) === "README.md" && isIndexOf(file, page));
  const isIndexOf = (index: string, page: string): boolean => listFoldersAbove(page).includes(dirname(index));
  expect(pages.filter((page) => isWithin(page, "docs") && page !== "docs/README.md" && !isListed(page))).toEqual([]);
});
