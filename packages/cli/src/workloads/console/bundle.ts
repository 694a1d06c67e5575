/** Bundles the console's page from packages/node/page/console. In the shipped command, the build puts the result in place of this file. */
import { join } from "node:path";
import { bundleFiles } from "@aether/node/internal/monitoring/dashboard-page/bundle";

const folder = join(import.meta.dirname, "../../../../node/page/console");

export const bundlePage = () =>
  bundleFiles(
    ["index.html", "console.ts", "console.css"].map((file) => ({ in: join(folder, file), out: file.split(".")[0] ?? "" })),
  );
