/** Today's readers accept the example files and templates of the last release. */
import { globSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { parseClusterFile } from "@aether/core/internal/config/cluster-file";
import { readFiles } from "@aether/core/internal/sources/file/read";
import { describe, expect, it } from "vitest";
import type { Invocation } from "../../base/terminal/command.ts";
import { readSpecFiles } from "../../bundles/build/spec-file.ts";
import { importProject } from "../../delivery/compose/load.ts";
import { readFenceLevelsFile } from "../../fencing/fence/levels-file.ts";
import { readDocuments } from "../../metal/fleet-file/files.ts";
import { fileEnvironment } from "../../workloads/workload/file.ts";
import { unpackManual } from "./manual.ts";

const env = {
  DB_USER: "nobody",
  DB_PASSWORD: "example-password",
  SITE_NAME: "example",
  DB_PROGRAMS: "/usr/bin",
  TUTORIAL: "/srv/tutorial",
  REGION: "eu-central-1",
};
const faultyOnPurpose = ["future.toml", "many-faults.toml", "not-toml.toml"];

/** The reader of a file has built its images and programs beforehand. */
function withBuiltFiles(file: string) {
  const around = fileEnvironment(file, env);
  return { ...around, isFile: (path: string) => /\.(?:tar|jar)$|\/built\//.test(path) || around.isFile(path) };
}

describe("the examples of the last release", () => {
  const folder = unpackManual();
  const find = (...patterns: string[]) =>
    globSync(patterns, { cwd: folder }).filter((file) => !faultyOnPurpose.includes(basename(file)));

  it.each(find("fixtures/clusters/*.toml"))("%s", (file) => {
    const parsed = parseClusterFile(readFileSync(join(folder, file), "utf8"), { env, readSecret: () => "s".repeat(44) });
    expect(parsed).not.toHaveProperty("errors");
  });

  it.each(find("fixtures/{applications,fleet,workloads}/**/*.toml", "packages/cli/templates/*/blueprint.toml"))(
    "%s",
    async (file) => {
      const { objects, clusters, faults } = readFiles(await readDocuments([join(folder, file)]), { around: withBuiltFiles });
      expect(faults).toEqual([]);
      expect([...objects, ...clusters]).not.toEqual([]);
    },
  );

  it.each(find("fixtures/applications/*/compose.yaml"))("%s", (file) => {
    // One project names the archive of an image that its reader builds.
    writeFileSync(join(folder, file, "../notes.tar"), "");
    const call = { args: { file: join(folder, file) }, texts: () => [] } as unknown as Invocation;
    expect(importProject(call, env, {}).blueprint.services).not.toEqual([]);
  });

  it.each(find("fixtures/fences/*.toml"))("%s", async (file) => {
    expect(await readFenceLevelsFile(join(folder, file))).not.toEqual([]);
  });

  it.each(find("docs/examples/roles"))("%s", async (roles) => {
    expect(await readSpecFiles(join(folder, roles))).not.toEqual([]);
  });
});
