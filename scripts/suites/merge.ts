/** `npm run test:merge`: joins the results of shards, writes the record, and names what has not passed. See docs/internals/testing.md. */
import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { listParts } from "./jobs.ts";
import { recordResults } from "./record.ts";
import { formatSections } from "./report.ts";
import { mergeResults, readLastResults, readResults, writeResults, type Results } from "./results.ts";
import { suites } from "./table.ts";
import { readTree } from "./tree.ts";

const usage = `usage: npm run test:merge -- [RESULTS-FILE …]

Joins this checkout's results with those that test:all wrote on other computers, and writes the record.
exit code: 0 every suite has passed on this tree, 1 something is missing, 2 a file cannot be used
`;

const paths = process.argv.slice(2);
if (paths.includes("--help")) {
  process.stdout.write(usage);
  process.exit(0);
}

const tree = readTree();
const lastTree = readLastResults()?.tree ?? tree.hash;
// Without this refusal one stray file in the checkout would replace the results of hours by none.
if (paths.length === 0 && lastTree !== tree.hash)
  refuse(`the last run was on tree ${lastTree}, and files have changed since; undo the change, or run the shards again`);
const results = mergeResults(tree.hash, [readResults(tree), ...paths.map(readShard)]);
writeResults(results);
recordResults(tree, results.passed, results.failed);

const hasPassed = (part: string): boolean => results.passed[part] !== undefined;
const missing = suites.flatMap((suite) =>
  listParts(suite, tree.files)
    .filter((part) => !hasPassed(part))
    .map((part) => `${suite.name}: ${part}${results.failed.includes(part) ? " (failed)" : ""}`),
);
console.log(
  formatSections([
    ["Passed, but also failed on this tree. Find the cause", results.failed.filter(hasPassed)],
    ["Missing. `npm run test:all -- --resume` runs them here", missing],
  ]),
);
console.log(
  missing.length === 0 ? `every suite has passed on tree ${tree.hash}` : `${missing.length} missing on tree ${tree.hash}`,
);
process.exitCode = missing.length === 0 ? 0 : 1;

function readShard(path: string): Results {
  let shard: Partial<Results> | null;
  try {
    // npm runs its scripts at the top of the checkout, and names the user's folder in INIT_CWD.
    shard = JSON.parse(readFileSync(resolve(process.env["INIT_CWD"] ?? "", path), "utf8"));
  } catch (error) {
    return refuse(`${path} cannot be read: ${errorText(error)}`);
  }
  if (shard?.tree === undefined || shard.passed === undefined || shard.failed === undefined)
    return refuse(`${path} holds no results; test:all --shard names its file when it ends`);
  if (shard.tree !== tree.hash)
    return refuse(
      `${path} is of tree ${shard.tree}, and this checkout is ${tree.hash}; check out the same files, or run that shard again`,
    );
  return { tree: shard.tree, passed: shard.passed, failed: shard.failed };
}

function refuse(message: string): never {
  process.stderr.write(`error: ${message}\n\n${usage}`);
  process.exit(2);
}
