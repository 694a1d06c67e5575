import { globSync } from "node:fs";
import { docsFolder, ManualPage } from "./manual-page.ts";
import { readPage } from "./page.ts";

const runbooks = globSync("runbooks/*.md", { cwd: docsFolder }).filter((path) => readPage(new ManualPage(path).text).length > 0);

/** The pages whose transcripts pages.process.test.ts types on a local cluster. */
export const localPages: readonly string[] = [
  "start/getting-started.md",
  "guides/cluster/backup.md",
  "reference/events.md",
  "handbook/operators.md",
  "guides/cluster/settings.md",
  "guides/workloads/workloads.md",
  ...runbooks,
].toSorted();
