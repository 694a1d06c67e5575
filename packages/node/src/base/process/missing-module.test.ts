import { createRequire } from "node:module";
import { describe, expect, it } from "vitest";
import { explainMissingModule } from "./missing-module.ts";

const thrownBy = (run: () => unknown): unknown => {
  try {
    return run();
  } catch (error) {
    return error;
  }
};

describe("a compiled module that npm has left out", () => {
  it("is named, with the way to get it, as node's require and import say it", () => {
    // A place from which no node_modules is seen.
    const required = thrownBy(() => createRequire("/nowhere/x.js")("classic-level"));
    const imported = new Error("Cannot find package 'classic-level' imported from /nowhere/x.js");
    for (const error of [required, imported]) {
      expect(explainMissingModule(error)).toEqual({
        message: "the module classic-level, which reads and writes the log, is not installed",
        hint: "install Aether again with its optional dependencies: npm install --include=optional …",
      });
    }
  });

  it("is explained where it has no build for this computer", () => {
    const error = new Error("No native build was found for platform=sunos arch=x64 runtime=node\n    loaded from: /x\n");
    expect(explainMissingModule(error)?.message).toContain("platform=sunos arch=x64");
  });

  it("is not what any other error is about", () => {
    const other = thrownBy(() => createRequire("/nowhere/x.js")("./lost-part.js"));
    expect([other, new Error("fsync: EIO"), "text"].map(explainMissingModule)).toEqual([null, null, null]);
  });
});
