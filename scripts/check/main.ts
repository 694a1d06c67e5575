/** `npm run check`: the checks of `npm test`, for what is near a change. See docs/internals/testing.md. */
import { execFileSync } from "node:child_process";
import { relative, resolve } from "node:path";
import { parseArgs } from "node:util";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { runToEnd } from "@aether/system/internal/run-to-end";
import { checkEnvironment, checks, formatArguments, guessedSeconds, lintArguments } from "../suites/jobs.ts";
import { readRecord } from "../suites/record.ts";
import { isWithin, listFiles, root } from "../suites/tree.ts";
import { useTools } from "../tools/environment.ts";
import { chooseTests } from "./affected-tests.ts";
import { isCode, isScript, listDependents, readImporters } from "./imports.ts";

const usage = `usage: npm run check -- [PATH …] [--since COMMIT] [--all]

PATH …          the files or folders that count as changed; by default, what is not committed
--since COMMIT  what differs from this commit counts as changed, such as --since main
--all           check and test all that imports a changed file, and not only what is nearest
`;

/** With each of these limits, one core needs less than a minute. */
const nearestFiles = 150;
const testSeconds = 25;

/** No file imports these, and each can change the verdict on every file. */
const toolConfiguration = /(^|\/)(tsconfig\.json|\.oxlintrc\.json|\.oxfmtrc\.json|vitest\.config\.ts|package-lock\.json)$/;

const { values, positionals } = parseCommand();
if (values.help) {
  process.stdout.write(usage);
  process.exit(0);
}
const files = listFiles();
const changed = positionals.length > 0 ? positionals.flatMap(listNamedFiles) : listChangedFiles(values.since);
const configuration = changed.find((file) => toolConfiguration.test(file));
if (configuration !== undefined) refuse(`${configuration} concerns all files, so run npm test, or name other files`);
if (changed.length === 0) console.log(`nothing differs from ${values.since}; name files, or another commit with --since`);
else await checkChange();

async function checkChange(): Promise<void> {
  // A removed file counts as changed, because its importers may break.
  const existing = new Set(files);
  const importers = readImporters(files);
  const direct = new Set([...changed, ...changed.flatMap((file) => importers.get(file) ?? [])]);
  const dependents = listDependents(changed, importers).filter((file) => existing.has(file) && isCode(file));
  const linted = dependents.filter((file, index) => values.all || direct.has(file) || index < nearestFiles);
  const { seconds } = readRecord();
  const secondsOf = (test: string): number => seconds[test] ?? guessedSeconds.unit;
  const { chosen, left } = chooseTests(changed, importers, secondsOf, values.all ? Infinity : testSeconds);
  const tests = chosen.filter((file) => existing.has(file));
  if (changed.some(isScript)) tests.push("scripts/lint/programs.test.ts");
  const formatted = changed.filter((file) => existing.has(file));
  // Each worker loads the sources again, which only pays for many tests.
  const vitest = ["node_modules/vitest/vitest.mjs", "run", "--project", "unit", ...(values.all ? [] : ["--maxWorkers", "1"])];

  console.log(`Changed files: ${changed.length}. Of the files that they affect:`);
  console.log(`  types and lint  ${linted.length} of ${dependents.length}`);
  console.log(`  unit tests      ${tests.length} of ${tests.length + left.length}\n`);
  useTools();
  await Promise.all([
    formatted.length > 0 && runStep("format", [...formatArguments, "--no-error-on-unmatched-pattern", ...formatted]),
    linted.length > 0 && runStep("types and lint", [...lintArguments, ...linted]),
    tests.length > 0 && runStep("unit tests", [...vitest, ...tests]),
    changed.some((file) => isWithin(file, "docs")) && runStep("the manual's words", checks["manual-words"]!),
  ]);
  console.log(
    `\n${process.exitCode === 1 ? "FAILED" : "passed"} after ${Math.round(process.uptime())} s; npm test checks the rest`,
  );
}

async function runStep(name: string, args: readonly string[]): Promise<void> {
  const options = { cwd: root, env: { ...checkEnvironment, ...process.env }, timeout: 7_200_000, maxBuffer: 2 ** 28 };
  const began = performance.now();
  const { error, stdout, stderr } = await runToEnd(process.execPath, args, options);
  if (error !== null) {
    process.stdout.write(stdout + stderr);
    process.exitCode = 1;
  }
  const seconds = (performance.now() - began) / 1_000;
  console.log(`${error === null ? "ok    " : "FAILED"} ${seconds.toFixed(0).padStart(4)} s  ${name}`);
}

function listNamedFiles(name: string): readonly string[] {
  // npm runs a script in the root, and keeps the folder in which it was typed in INIT_CWD.
  const path = relative(root, resolve(process.env["INIT_CWD"] ?? ".", name));
  const found = files.filter((file) => path === "" || isWithin(file, path));
  return found.length > 0 ? found : refuse(`the checkout has no ${name}`);
}

function listChangedFiles(since: string): readonly string[] {
  const git = (...args: string[]): string => execFileSync("git", args, { cwd: root, encoding: "utf8", stdio: "pipe" });
  try {
    const added = git("ls-files", "-z", "--others", "--exclude-standard");
    const differing = git("diff", "-z", "--name-only", "--no-renames", "--merge-base", since, "--");
    return (added + differing).split("\0").filter((file) => file !== "");
  } catch (error) {
    return refuse(`git cannot list the changes, so name the files: ${errorText(error).trim()}`);
  }
}

function parseCommand() {
  const flag = { type: "boolean", default: false } as const;
  try {
    return parseArgs({ options: { since: { type: "string", default: "HEAD" }, all: flag, help: flag }, allowPositionals: true });
  } catch (error) {
    return refuse(errorText(error));
  }
}

function refuse(message: string): never {
  process.stderr.write(`error: ${message}\n\n${usage}`);
  process.exit(2);
}
