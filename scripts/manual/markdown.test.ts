import { expect, it } from "vitest";
import { readAnchors, readLinks } from "./markdown.ts";

it("reads links, images and definitions, but none in code or comments, and none to the web", () => {
  const page = [
    "[`[[jobs]]`](../b.md#jobs) and `[code](no.md)` ![a",
    "picture](c.svg) [web](https://example.org) [up](#top) [folder](d/)",
    "```sh",
    "echo [block](no.md)",
    "```",
    "<!-- [comment](no.md) -->",
    "[name]: e.md",
  ];
  expect(readLinks("top/sub/a.md", page.join("\n"))).toEqual([
    { line: 1, label: "`[[jobs]]`", path: "top/b.md", anchor: "jobs" },
    { line: 1, label: "a\npicture", path: "top/sub/c.svg", anchor: "" },
    { line: 2, label: "up", path: "top/sub/a.md", anchor: "top" },
    { line: 2, label: "folder", path: "top/sub/d", anchor: "" },
    { line: 7, label: "name", path: "top/sub/e.md", anchor: "" },
  ]);
});

it("names anchors as GitHub does", () => {
  const page = ["# A tenant's `own_people`", "## From 0.1.0", "## [[ports]]", "```sh", "# no heading", "```", "### Ports"];
  expect([...readAnchors(page.join("\n"))]).toEqual(["a-tenants-own_people", "from-010", "ports", "ports-1"]);
});

it("finds the anchors of a table's rows, and none in an example", () => {
  const page = ['| <a id="auction"></a><a id="bid"></a>auction, bid |', "```html", '<a id="example"></a>', "```"];
  expect([...readAnchors(page.join("\n"))]).toEqual(["auction", "bid"]);
});
