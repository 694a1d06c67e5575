import { mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { bundleFiles } from "./bundle-files.ts";

describe("the files of a bundle", () => {
  let root = "";
  beforeEach(() => {
    root = mkdtempSync(join(tmpdir(), "aether-modules-"));
  });
  afterEach(() => rmSync(root, { recursive: true, force: true }));

  const put = (files: Readonly<Record<string, object | string>>): void => {
    for (const [name, content] of Object.entries(files)) {
      const path = join(root, "node_modules", name);
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(path, typeof content === "string" ? content : JSON.stringify(content));
    }
  };
  const installed = {
    "classic-level/package.json": { dependencies: { leaf: "1" } },
    "classic-level/index.js": "",
    "classic-level/LICENSE": "",
    "classic-level/README.md": "",
    "classic-level/binding.cc": "",
    "classic-level/deps/leveldb/db.js": "",
    "classic-level/prebuilds/linux-x64/classic-level.node": "",
    "classic-level/prebuilds/linux-x64/classic-level.musl.node": "",
    "classic-level/prebuilds/linux-arm64/classic-level.node": "",
    "classic-level/prebuilds/win32-x64/classic-level.node": "",
    "classic-level/node_modules/leaf/package.json": { dependencies: { twig: "1" } },
    "classic-level/node_modules/leaf/index.js": "",
    "leaf/package.json": {},
    "leaf/other-version.js": "",
    "twig/package.json": { dependencies: { leaf: "1" } },
    "twig/lib/index.mjs": "",
    "msgpackr-extract/package.json": { optionalDependencies: { "@m/linux-x64": "1", "@m/win32-x64": "1" } },
    "@m/linux-x64/package.json": {},
    "@m/linux-x64/node.node": "",
    "unused/package.json": {},
  };
  const parts = () => ({ node: "/usr/bin/node", daemon: import.meta.filename, root, platform: "linux", arch: "x64" });

  it("are node, the daemon, and what it needs of modules for this platform; no sources, and nothing for others", () => {
    put(installed);
    const files = bundleFiles(parts());
    expect(files.map(({ name }) => name.replace("aether/node_modules/", "")).toSorted()).toEqual([
      "@m/linux-x64/node.node",
      "@m/linux-x64/package.json",
      "aether/aetherd.js",
      "aether/bin/node",
      "aether/package.json",
      "aether/release.json",
      "classic-level/LICENSE",
      "classic-level/index.js",
      "classic-level/node_modules/leaf/index.js",
      "classic-level/node_modules/leaf/package.json",
      "classic-level/package.json",
      "classic-level/prebuilds/linux-x64/classic-level.node",
      "leaf/other-version.js",
      "leaf/package.json",
      "msgpackr-extract/package.json",
      "twig/lib/index.mjs",
      "twig/package.json",
    ]);
    expect(files.filter(({ executable }) => executable).map(({ name }) => name)).toEqual(["aether/bin/node"]);
  });

  it("are the same where npm has put the modules for everybody, below the command's own folder", () => {
    put(installed);
    const local = bundleFiles(parts()).map(({ name }) => name);
    const global = join(root, "node_modules/@aether/cli");
    mkdirSync(global, { recursive: true });
    for (const name of ["classic-level", "msgpackr-extract", "@m", "leaf", "twig"]) {
      mkdirSync(join(global, "node_modules"), { recursive: true });
      renameSync(join(root, "node_modules", name), join(global, "node_modules", name));
    }
    const made = bundleFiles({ ...parts(), root: join(global, "dist") });
    expect(made.map(({ name }) => name)).toEqual(local);
  });

  it("give each module the versions that it has where it is installed", () => {
    put({
      "classic-level/package.json": { dependencies: { a: "2", b: "1" } },
      "classic-level/node_modules/a/package.json": {},
      "classic-level/node_modules/a/two.js": "",
      "classic-level/node_modules/b/package.json": { dependencies: { c: "1" } },
      "c/package.json": { dependencies: { a: "1" } },
      "a/package.json": {},
      "a/one.js": "",
      "msgpackr-extract/package.json": {},
    });
    const names = bundleFiles(parts()).map(({ name }) => name.replace("aether/node_modules/", ""));
    expect(names.filter((name) => name.endsWith(".js"))).toEqual([
      "aether/aetherd.js",
      "classic-level/node_modules/a/two.js",
      "a/one.js",
    ]);
  });

  it("are none where a module is missing", () => {
    const { "twig/package.json": _, ...others } = installed;
    put(others);
    expect(() => bundleFiles(parts())).toThrow("the module twig is not installed");
  });
});
