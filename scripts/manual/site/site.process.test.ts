import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { chromiumPath, openBrowser } from "../../../packages/cli/src/delivery/deploy/testing/browser.ts";
import { listFiles, root } from "../../suites/tree.ts";
import { isOnPath } from "../../tools/environment.ts";
import { listPaths, readNavigation } from "./navigation.ts";
import { buildSite, listBrokenLinks } from "./site.ts";

describe.skipIf(!isOnPath("mdbook"))("the manual as a site (needs mdbook)", { timeout: 150_000 }, () => {
  let folder = "";
  let site = "";

  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), "aether-site-"));
    site = join(folder, "site");
    buildSite(root, site);
  }, 150_000);
  afterAll(() => rmSync(folder, { recursive: true, force: true }));

  it("has no broken link", () => {
    expect(listBrokenLinks(site)).toEqual([]);
  });

  it("has each page of the manual in its navigation", () => {
    const listed = listPaths(readNavigation((path) => readFileSync(join(root, path), "utf8")));
    const pages = listFiles().filter((file) => /^docs\/.*\.md$/.test(file) && file !== "docs/README.md");
    expect(listed.filter((path) => path.startsWith("docs/")).toSorted()).toEqual(pages.toSorted());
  });

  it("reports a link to a missing page or heading, and names a source file in place of a link", () => {
    const checkout = join(folder, "checkout");
    const small = join(folder, "small");
    const pages = join(checkout, "docs");
    // mdBook wants a page in each folder that book.toml leaves out of the search.
    mkdirSync(join(pages, "internals"), { recursive: true });
    writeFileSync(join(pages, "internals", "x.md"), "# X\n");
    writeFileSync(join(checkout, "example.toml"), "");
    writeFileSync(join(pages, "README.md"), "# Manual\n## Start\n[A](a.md) [I](internals/x.md)\n");
    writeFileSync(join(pages, "a.md"), "# A\n[up](README.md#start) [b](b.md) [c](README.md#c) [file](../example.toml)\n");
    buildSite(checkout, small);
    const broken = listBrokenLinks(small).map((line) => line.replaceAll("docs/", ""));
    expect(broken).toEqual(["a.html: there is no b.html", "a.html: README.html has no #c"]);
    const html = readFileSync(join(small, "docs", "a.html"), "utf8");
    expect(html).toContain("file (<code>example.toml</code> in the repository)");
  });

  it.skipIf(chromiumPath === undefined)("leads from the front page to a guide by its search (needs chromium)", async () => {
    const browser = (await openBrowser())!;
    onTestFinished(() => browser.close());
    const page = await browser.newPage();
    page.setDefaultTimeout(100_000);
    await page.goto(pathToFileURL(join(site, "index.html")).href, { waitUntil: "commit" });
    await page.waitForURL(/docs\/README\.html$/);
    await page.getByRole("button", { name: "Toggle Searchbar" }).click();
    await page.getByRole("searchbox").fill("production checklist");
    await page.getByRole("searchbox").press("End");
    await page.locator("#mdbook-searchresults a").first().click();
    await page.waitForURL(/handbook\/production\.html/);
    expect(await page.locator("#mdbook-sidebar a.active").innerText()).toBe("Production checklist");
  });
});
