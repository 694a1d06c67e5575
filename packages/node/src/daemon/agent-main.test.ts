import { join } from "node:path";
import { build } from "esbuild";
import { expect, it } from "vitest";

it("an agent loads neither Effect nor LevelDB, and the library for certificates only to join", async () => {
  const { metafile } = await build({
    entryPoints: [join(import.meta.dirname, "agent-main.ts")],
    external: ["@peculiar/x509", "reflect-metadata"],
    bundle: true,
    platform: "node",
    format: "esm",
    metafile: true,
    write: false,
  });
  const libraries = Object.keys(metafile.inputs).flatMap((path) => /node_modules\/([^/]+)/.exec(path)?.[1] ?? []);
  expect([...new Set(libraries)]).toEqual(["ws"]);
  const imports = Object.values(metafile.outputs).flatMap((output) => output.imports);
  expect(imports.filter(({ path }) => path === "@peculiar/x509")).toMatchObject([{ kind: "dynamic-import" }]);
});
