/** Builds the manual as a site, with mdBook. The pages keep their paths in the checkout, so their links need no change. */
import { execFileSync } from "node:child_process";
import { cpSync, existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { readLinks } from "../markdown.ts";
import { formatSummary, frontPage, listPaths, readNavigation, readTitle, type ReadPage } from "./navigation.ts";

/** What a browser shows, or a reader downloads to use. Other files stay in the checkout. */
const isPublished = (path: string): boolean => /\.(?:md|png|svg)$|^docs\/.*\.\w+$/.test(path);

/** Replaces the content of `site`. Throws if mdBook fails. */
export function buildSite(checkout: string, site: string): void {
  const book = mkdtempSync(join(tmpdir(), "aether-manual-"));
  try {
    copyPages(checkout, join(book, "src"));
    for (const name of ["book.toml", "site.css"]) cpSync(join(import.meta.dirname, name), join(book, name));
    execFileSync("mdbook", ["build", book, "--dest-dir", site], { stdio: ["ignore", "ignore", "inherit"] });
  } finally {
    rmSync(book, { recursive: true, force: true });
  }
  // mdBook puts a copy of the first page here, whose relative links would begin in the wrong folder.
  const target = frontPage.replace(/md$/, "html");
  const redirect = `<meta http-equiv="refresh" content="0; url=${target}"><a href="${target}">The manual</a>`;
  writeFileSync(join(site, "index.html"), `<!doctype html><title>Aether</title>${redirect}\n`);
}

/** Copies the pages of the navigation and all that they lead to, and writes SUMMARY.md. */
function copyPages(checkout: string, source: string): void {
  const read: ReadPage = (path) => readFileSync(join(checkout, path), "utf8");
  const parts = readNavigation(read);
  const listed = new Set([frontPage, ...listPaths(parts)]);
  const reached = new Set(listed);
  // The loop also visits what it adds to the set.
  for (const path of reached) {
    mkdirSync(dirname(join(source, path)), { recursive: true });
    if (!path.endsWith(".md")) {
      cpSync(join(checkout, path), join(source, path));
      continue;
    }
    const page = read(path);
    writeFileSync(join(source, path), withoutUnpublishedLinks(checkout, path, page));
    for (const link of readLinks(path, page)) {
      if (isPublished(link.path) && existsSync(join(checkout, link.path))) reached.add(link.path);
    }
  }
  const others = [...reached].filter((path) => path.endsWith(".md") && !listed.has(path));
  const children = others.map((path) => ({ title: readTitle(path, read), path, children: [] }));
  const appendix = { title: "Appendix", children: [{ title: "Other pages of the repository", children }] };
  writeFileSync(join(source, "SUMMARY.md"), formatSummary([...parts, appendix]));
}

/** A link to a source file or a folder becomes text that names the path. A link to nothing stays, so that it is reported. */
function withoutUnpublishedLinks(checkout: string, file: string, page: string): string {
  return page.replaceAll(/\[[^[\]]*\]\([^)\s]+\)/g, (text) => {
    const [link] = readLinks(file, text);
    if (link === undefined || isPublished(link.path) || !existsSync(join(checkout, link.path))) return text;
    return link.label.includes(link.path) ? link.label : `${link.label} (\`${link.path}\` in the repository)`;
  });
}

/** Checks the built pages, because mdBook names files and anchors by its own rules. Links to the web are not followed. */
export function listBrokenLinks(site: string): readonly string[] {
  const files = new Set(readdirSync(site, { recursive: true, encoding: "utf8" }));
  // A server shows 404.html at any path, so its links begin at the server's root.
  const names = [...files].filter((file) => file.endsWith(".html") && file !== "404.html");
  const pages = new Map(names.map((file) => [file, readFileSync(join(site, file), "utf8")]));
  return [...pages].flatMap(([file, html]) =>
    [...html.matchAll(/<(?:a|img|link|script)\b[^>]*? (?:href|src)="([^"]+)"/g)].flatMap(([, target = ""]) => {
      if (/^[a-z]+:/.test(target)) return [];
      const [relative = "", anchor] = decodeURI(target).split("#");
      const path = relative === "" ? file : join(dirname(file), relative);
      if (!files.has(path)) return [`${file}: there is no ${path}`];
      return anchor === undefined || pages.get(path)?.includes(` id="${anchor}"`) ? [] : [`${file}: ${path} has no #${anchor}`];
    }),
  );
}
