/**
 * `node scripts/lint/branches.ts` prints the product's files that decide much and explain little: those with many branches, ranked by branches
 * for each line of comment. Rewrite them first (CONTRIBUTING.md, "Code that is read once").
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parseSync, Visitor } from "rolldown/utils";
import { listFiles, root } from "../suites/tree.ts";

/** A file with fewer branches can have a high ratio and still decide little. */
const branchesMin = 40;
const filesShown = 60;

const isProduct = (file: string): boolean => /^packages\/(?!sim).*\.tsx?$/.test(file) && !/\.test\.|\/testing[/.]/.test(file);

function measure(file: string) {
  const { program, comments } = parseSync(file, readFileSync(join(root, file), "utf8"));
  let branches = 0;
  const count = (): void => void branches++;
  new Visitor({
    IfStatement: count,
    ConditionalExpression: count,
    SwitchCase: count,
    CatchClause: count,
    WhileStatement: count,
    // `??` gives a default, which a reader does not follow as a branch.
    LogicalExpression: ({ operator }) => void (operator !== "??" && count()),
  }).visit(program);
  const commentLines = comments.flatMap(({ value }) => value.split("\n")).filter((line) => /\w/.test(line)).length;
  return { file, branches, commentLines, ratio: branches / Math.max(1, commentLines) };
}

const deciding = listFiles()
  .filter(isProduct)
  .map(measure)
  .filter(({ branches }) => branches >= branchesMin);
console.log("ratio  branches  comments  file");
for (const { file, branches, commentLines, ratio } of deciding.toSorted((a, b) => b.ratio - a.ratio).slice(0, filesShown))
  console.log(`${ratio.toFixed(1).padStart(5)}  ${String(branches).padStart(8)}  ${String(commentLines).padStart(8)}  ${file}`);
