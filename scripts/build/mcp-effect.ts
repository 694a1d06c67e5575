/**
 * The MCP server gets a copy of Effect to itself. It uses much of Effect's runtime, and esbuild never splits a file. With one copy, every
 * command that parses a Schema would load 60 KB more. No value of Effect's may therefore pass between that server's file and another.
 */
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { Plugin } from "esbuild";

const effectFolder = join(import.meta.dirname, "../../node_modules/effect/dist");
const namespace = "mcp-effect";

export const mcpEffect: Plugin = {
  name: namespace,
  setup(build) {
    const copyOf = (path: string) => ({ namespace, path, sideEffects: false });
    build.onResolve({ filter: /^effect\// }, ({ importer, path, namespace: from }) => {
      // Some of Effect's own files import others by the package's name.
      const isOfCopy = from === namespace || importer.endsWith("/sources/mcp/server.ts");
      return isOfCopy ? copyOf(`${path.slice("effect/".length)}.js`) : undefined;
    });
    build.onResolve({ namespace, filter: /^\./ }, ({ importer, path }) => copyOf(join(dirname(importer), path)));
    build.onLoad({ namespace, filter: /./ }, ({ path }) => ({ contents: readFileSync(join(effectFolder, path)) }));
  },
};
