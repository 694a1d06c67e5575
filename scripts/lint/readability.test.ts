/** The rules of "Code that is read once" in CONTRIBUTING.md, tried by the real linter with the real configuration. */
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";

interface Diagnostic {
  readonly filename: string;
  readonly code: string;
  readonly message: string;
}

interface Example {
  readonly title: string;
  readonly source: string;
  /** Default: a new source file of packages/store. */
  readonly path?: string;
  /** A part of the rule's one complaint. A good example has none. */
  readonly complaint?: string;
}

const repository = join(import.meta.dirname, "../..");
const scratch = mkdtempSync(join(tmpdir(), "aether-lint-configuration-"));
const configuration = join(scratch, "lint.json");
const oneLetterRule = "aether(no-one-letter-members)";
const privateWordRule = "aether(no-private-words)";

const statements = (count: number): string => "step();\n".repeat(count);
const comments = (count: number): string => "// A reason.\n/**\n * Another reason.\n */\n".repeat(count);
/** The example is its own script, which asks for `folder`. */
const fillOwnFile = (values: string): string =>
  `// : "\${folder?}"\nconst text = embed(url, "./own.ts"); fillScript(text, ${values});`;

const examplesByRule: Readonly<Record<string, readonly Example[]>> = {
  "aether(no-bare-levels)": [
    { title: "refuses a number for the cluster", source: "use(featureLevelOf(world) < 2);", complaint: "compared with a number" },
    {
      title: "refuses a number for an agent",
      source: "use(8 <= (report?.state.level ?? 0));",
      complaint: "compared with a number",
    },
    {
      title: "refuses a number in a command",
      source: "export const isNew = (await readFeatureLevel(api)) >= 8;",
      complaint: "compared with a number",
    },
    { title: "refuses an event's level", source: "use(level < events.LockTaken.level);", complaint: "an event's level" },
    { title: "refuses a constant", source: "const locksLevel = 8;", complaint: "holds a level" },
    { title: "refuses a name with a level", source: "use(level8Keys);", complaint: "named after a level" },
    { title: "accepts a feature's name", source: 'use(levelSupports(level, "locks"));' },
    { title: "accepts the level of an alert", source: "use(breach.level === 2);" },
  ],
  "aether(no-old-releases)": [
    { title: "refuses a release in a comment", source: "step(); // Members of 0.7.0 give no answer.", complaint: '"0.7.0"' },
    { title: "refuses a level in a text", source: 'hint("needs feature level 8");', complaint: '"level 8"' },
    { title: "accepts a later release, and addresses", source: 'hint("0.99.0 at level 99, on 10.0.1.0/24 or 0.0.0.0");' },
    { title: "accepts a migration", source: "step(); // Until 0.7.0.", path: "packages/core/src/old-data/step.ts" },
  ],
  "aether(no-driver-names)": [
    { title: "refuses a disk driver's name", source: 'use(row?.driver === "drbd");', complaint: "what the driver can do" },
    { title: "accepts the driver of a host's system", source: 'use(system.driver === "nixos");' },
    { title: "accepts a driver", source: 'use(driver === "zfs");', path: "packages/node/src/agent/storage/drivers/one.ts" },
  ],
  "aether(no-programs-in-strings)": [
    { title: "refuses a loop", source: "run(`until [ -e ${file} ]; do sleep 1; done`);", complaint: "a file of its own" },
    { title: "refuses three lines of shell", source: "run(`set -e\ncd /\nrm x`);", complaint: "a file of its own" },
    { title: "refuses them as a list", source: 'run(["set -e", "cd /", "rm x"].join(";"));', complaint: "a file of its own" },
    { title: "refuses JavaScript", source: 'run("console.log(process.argv[1])");', complaint: "a file of its own" },
    { title: "allows a command line", source: `run('cd "$0" && exec "$@"');` },
    { title: "allows a hint", source: 'hint("wait for it; do not stop it until it is done");' },
  ],
  "aether(script-values)": [
    {
      title: "refuses a misspelt value",
      source: fillOwnFile("{ foldr: 1 }"),
      path: "packages/store/src/a/own.ts",
      complaint: "folder, foldr",
    },
    { title: "accepts the right one", source: fillOwnFile("{ folder: 1 }"), path: "packages/store/src/b/own.ts" },
  ],
  "aether(one-value-a-statement)": [
    { title: "refuses a packed declaration", source: "const [low, high] = [1, 2];", complaint: "one statement for each" },
    { title: "refuses a packed assignment", source: "[low, high] = [high, low];", complaint: "one statement for each" },
    {
      title: "refuses a choice of arrays",
      source: "const [low, high] = quick ? ([1, 2] as const) : usual;",
      complaint: "one statement for each",
    },
    { title: "refuses a mapped array", source: "const [low, high] = [from, to].map(read);", complaint: "one statement for each" },
    { title: "accepts a result that is taken apart", source: 'const [host, port] = address.split(":");' },
    { title: "accepts results that are awaited together", source: "const [one, two] = await Promise.all([first, second]);" },
    { title: "accepts the start of a spread", source: "const [first] = [...names, fallback];" },
  ],
  "aether(no-self-comparison)": [
    { title: "refuses it on the right", source: "use(row.role !== (query.role ?? row.role));", complaint: "with itself" },
    { title: "refuses it on the left", source: "use((ids.get(name) ?? id) === id);", complaint: "with itself" },
    { title: "refuses it after other defaults", source: "use((first ?? second ?? node) === node);", complaint: "with itself" },
    { title: "refuses it for a member", source: "use(agent.boot !== (copy ?? agent).boot);", complaint: "with itself" },
    { title: "accepts a literal default", source: "use((count ?? 0) === 0);" },
    { title: "accepts another default", source: "use((wanted ?? usual) === role);" },
    { title: "accepts another member", source: "use(agent.boot !== (copy ?? agent).formerBoot);" },
  ],
  "aether(neutral-sites)": [
    {
      title: "refuses a vendor in a name",
      source: "use(isDellHost);",
      path: "packages/core/src/sites/name.ts",
      complaint: '"dell"',
    },
    {
      title: "refuses a host",
      source: 'post("hub.acme.com"); // hub.example.com',
      path: "packages/core/src/sites/host.ts",
      complaint: "acme",
    },
    { title: "accepts a vendor in another domain", source: "use(isDellHost);" },
  ],
  "aether(declared-imports)": [
    {
      title: "refuses what the package does not declare",
      source: 'import "@noble/hashes/sha2";',
      complaint: "@noble/hashes is not",
    },
    { title: "accepts what it declares, and Node", source: 'import "level/sub"; import "node:fs";' },
  ],
  "eslint(no-warning-comments)": [{ title: "refuses a note to self", source: "step(); // Later: TODO", complaint: "todo" }],
  "vitest(no-focused-tests)": [
    {
      title: "refuses only",
      source: 'import { it } from "vitest"; it.only("a", run);',
      path: "packages/store/src/only.test.ts",
      complaint: "ocused",
    },
  ],
  "vitest(warn-todo)": [
    {
      title: "refuses a postponed test",
      source: 'import { it } from "vitest"; it.todo("a");',
      path: "packages/store/src/later.test.ts",
      complaint: "todo",
    },
  ],
  "eslint(no-nested-ternary)": [
    { title: "refuses a chain", source: "use(isLow ? 1 : isHigh ? 3 : 2);", complaint: "Do not nest" },
    { title: "refuses one in parentheses", source: "use(isOver ? (failed ? 1 : 0) : null);", complaint: "Do not nest" },
    { title: "accepts two side by side", source: "use(isLow ? 1 : 2, isHigh ? 3 : 4);" },
  ],
  "eslint(max-lines)": [
    { title: "refuses 401 lines of code", source: statements(401), complaint: "too many lines" },
    { title: "accepts 400 lines of code with 400 of comment", source: comments(100) + statements(400) },
  ],
  "aether(names-not-ids)": [
    ...["`volume ${id} is full`", "`see: aether volume show ${job.volume}`", "`see: aether logs ${workload.name}`"].map(
      (text, at) => ({
        title: `refuses ${text}`,
        source: `use(${text});`,
        path: `packages/core/src/storage/backup/id-${at}.ts`,
        complaint: "names, not ids",
      }),
    ),
    {
      title: "accepts a name, and the id of what has none",
      source: "use(`volume ${nameOfVolume(world, id)} is full; see: aether node show ${id}`);",
      path: "packages/core/src/storage/backup/named.ts",
    },
    { title: "accepts an id in an agent", source: "use(`volume ${id} is full`);", path: "packages/node/src/agent/full.ts" },
  ],
  [oneLetterRule]: [
    { title: "refuses a private field", source: "class Runner { #p = 1; }", complaint: "member p has one letter" },
    { title: "refuses a method", source: "class Runner { f() {} }", complaint: "member f" },
    { title: "refuses an abstract field", source: "abstract class Runner { abstract p: number; }", complaint: "member p" },
    { title: "refuses an optional member", source: "interface Step { n?: number }", complaint: "member n" },
    { title: "refuses a quoted tag", source: 'type Step = { "t": "start" } | null;', complaint: "member t" },
    { title: "refuses a field of a struct", source: "use(Schema.Struct({ n: Index }));", complaint: "member n" },
    { title: "refuses a field of an event", source: "defineEvent({ fields: { n: Index } });", complaint: "member n" },
    {
      title: "refuses a field beside a schema",
      source: "const shared = { n: Index, ok: Schema.Boolean };",
      complaint: "member n",
    },
    {
      title: "refuses it in a test",
      source: "interface Step { n: number }",
      path: "packages/store/src/step.test.ts",
      complaint: "member n",
    },
    { title: "accepts whole names and computed keys", source: "class Runner { #ports = 1; id = 2; [k] = 3; }" },
    { title: "accepts the use of a member", source: 'send({ t: "vote" }); type Vote = Extract<Msg, { t: "vote" }>;' },
    {
      title: "accepts a released name in its file",
      source: "interface Event { v: number }",
      path: "packages/core/src/kernel/event.ts",
    },
    {
      title: "refuses another name in such a file",
      source: "interface Codec { v: 1; w: 2 }",
      path: "packages/core/src/kernel/noun.ts",
      complaint: "member w",
    },
    {
      title: "refuses an entry that is not needed",
      source: "interface Event { version: 1 }",
      path: "packages/core/src/kernel/define.ts",
      complaint: "v is no longer declared",
    },
  ],
  [privateWordRule]: [
    { title: "refuses a member", source: "interface Options { say(text: string): void }", complaint: 'such as "report"' },
    { title: "refuses a form within a name", source: "class Runner { #lastToldAt = 0; }", complaint: 'private word "told"' },
    { title: "refuses a field of a struct", source: "use(Schema.Struct({ trouble: Text }));", complaint: 'such as "condition"' },
    { title: "refuses a variable", source: "function run() { const isSound = true; }", complaint: 'such as "healthy"' },
    { title: "refuses a function", source: "function refusalOf() {}", complaint: 'such as "validate"' },
    { title: "refuses a class", source: "class TrialJudge {}", complaint: 'such as "evaluate"' },
    {
      title: "refuses a member in a test support",
      source: "class Bench { tell() {} }",
      path: "packages/store/src/testing/bench.ts",
      complaint: '"tell"',
    },
    { title: "accepts a variable in a test", source: "const said = [];", path: "packages/store/src/output.test.ts" },
    {
      title: "accepts other words that hold the letters",
      source: "interface Table { lookUp(): void; lookBackMs: 1; essay: 2; constructor: 3 }",
    },
    { title: "accepts the use of a member", source: "const { say } = options; wait({ say });" },
    {
      title: "accepts a released name in its file",
      source: "interface Shown { trouble: 1 }",
      path: "packages/core/src/delivery/application/shapes.ts",
    },
    {
      title: "refuses an entry that is not needed",
      source: "interface Wait { report: 1 }",
      path: "packages/core/src/cluster/backup-job/shapes.ts",
      complaint: "sound is no longer declared",
    },
  ],
};

// These rules need no types, which would take the linter many seconds to compute.
beforeAll(() =>
  writeFileSync(
    configuration,
    JSON.stringify({
      extends: [join(repository, ".oxlintrc.json")],
      options: { typeAware: false },
      rules: { "aether/no-old-releases": "error" },
    }),
  ),
);
afterAll(() => rmSync(scratch, { recursive: true }));

function lint(folder: string, paths: readonly string[]): readonly Diagnostic[] {
  const oxlint = join(repository, "node_modules/oxlint/bin/oxlint");
  const { stdout } = spawnSync(process.execPath, [oxlint, "-c", configuration, "-f", "json", ...paths], {
    cwd: folder,
    encoding: "utf8",
  });
  const result = JSON.parse(stdout) as { diagnostics: readonly Diagnostic[]; number_of_files: number };
  // A file that the linter skipped would pass as a good one.
  expect(result.number_of_files).toBe(paths.length);
  return result.diagnostics;
}

describe("the linter", () => {
  const folder = mkdtempSync(join(tmpdir(), "aether-readability-"));
  const examples = Object.entries(examplesByRule)
    .flatMap(([rule, own]) => own.map((example) => ({ rule, ...example })))
    .map((example, position) => ({ path: `packages/store/src/example-${position}.ts`, ...example }));
  let diagnostics: readonly Diagnostic[] = [];

  beforeAll(() => {
    for (const { path, source } of examples) {
      mkdirSync(dirname(join(folder, path)), { recursive: true });
      writeFileSync(join(folder, path), source);
    }
    writeFileSync(join(folder, "packages/store/package.json"), JSON.stringify({ dependencies: { level: "1" } }));
    diagnostics = lint(
      folder,
      examples.map(({ path }) => path),
    );
  }, 60_000);
  afterAll(() => rmSync(folder, { recursive: true, force: true }));

  it("can parse every example", () => {
    expect(diagnostics.filter(({ code }) => !/^\w+\([a-z-]+\)$/.test(code))).toEqual([]);
  });

  it.for(examples)("$rule $title", ({ rule, path, complaint }) => {
    const messages = diagnostics.filter(({ filename, code }) => filename === path && code === rule).map(({ message }) => message);
    expect(messages).toEqual(complaint === undefined ? [] : [expect.stringContaining(complaint)]);
  });
});

describe("the list of released names", () => {
  const list = readFileSync(join(import.meta.dirname, "released-names.js"), "utf8");
  const files = [...new Set(Array.from(list.matchAll(/^ *"(.+)": \[/gm), ([, file = ""]) => file))];

  it("names only files that exist", () => {
    expect(files).not.toEqual([]);
    expect(files.filter((file) => !existsSync(join(repository, file)))).toEqual([]);
  });

  it("has no entry that is no longer needed", () => {
    expect(lint(repository, files).filter(({ code }) => code === oneLetterRule || code === privateWordRule)).toEqual([]);
  }, 120_000);
});
