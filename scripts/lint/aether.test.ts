/** The rules about imports, tried by the real linter on a small tree. */
import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";

/** A file below packages/, the kind of its one import, what it imports, and the complaint if there is one. */
const files: readonly (readonly [string, keyof typeof kinds, string, string?])[] = [
  ["store/src/a/one.ts", "value", "../b/deep/one.ts", "a → b → c → a (through b/deep/one.ts, c/one.ts)"],
  ["store/src/b/deep/one.ts", "type", "../../c/one.ts", "b → c → a → b"],
  ["store/src/c/one.ts", "dynamic", "../a/two.ts", "c → a → b → c"],
  ["store/src/above/one.ts", "value", "../a/one.ts"],
  ["store/src/a/one.test.ts", "value", "../above/one.ts"],
  ["store/src/a/testing/fake.ts", "value", "../../above/one.ts"],
  ["store/src/a/comment.ts", "comment", "../above/one.ts"],
  ["raft/src/top.ts", "reexport", "./a/one.ts", "top.ts → a → top.ts"],
  ["raft/src/a/one.ts", "typeQuery", "../top.ts", "a → top.ts → a"],
  ["core/src/storage/new-noun/decide.ts", "value", "../../workloads/pool/decide.ts"],
  ["core/src/registry.ts", "value", "./storage/new-noun/decide.ts"],
  ["core/src/cluster/one/decide.ts", "value", "../../storage/new-noun/state.ts"],
  ["core/src/sites/short/state.ts", "lookup", ""],
  ["core/src/sites/long/state.ts", "longRule", ""],
  ["core/src/sites/refusing/state.ts", "refusal", ""],
  ["core/src/cluster/one/short.ts", "value", "../../sites/short/state.ts"],
  ["core/src/cluster/one/long.ts", "value", "../../sites/long/state.ts", "may not import the rule x"],
  ["core/src/cluster/one/refusing.ts", "value", "../../sites/refusing/state.ts", "may not import the rule x"],
  ["core/src/cluster/one/up.ts", "type", "../../storage/new-noun/decide.ts", "cluster stands below storage"],
  ["core/src/cluster/one/event.ts", "value", "../../storage/new-noun/events.ts"],
  ["core/src/cluster/one/command.ts", "value", "../../storage/new-noun/commands.ts", "cluster stands below storage"],
  ["core/src/cluster/one/step.ts", "value", "../../storage/new-noun/transitions.ts", "cluster stands below storage"],
  ["core/src/cluster/one/all.ts", "value", "../../registry.ts", "cluster stands below registry.ts"],
  ["core/src/old-data/one.ts", "value", "../cluster/one/commands.ts", "old-data stands below cluster"],
  ["core/src/storage/other-noun/state.ts", "reexport", "./decide.ts", "may not pass on"],
  ["core/src/new-domain/one.ts", "value", "../kernel/world.ts", "is no domain"],
  ["core/src/metal/a/decide.ts", "value", "../b/decide.ts", "metal/a → metal/b → metal/a"],
  ["core/src/metal/b/decide.ts", "value", "../a/decide.ts", "metal/b → metal/a → metal/b"],
  ["core/src/metal/c/view.ts", "value", "./view-key.ts", "Dependency cycle"],
  ["core/src/metal/c/view-key.ts", "type", "./view.ts", "Dependency cycle"],
  ["core/src/kernel/world.ts", "value", "@aether/store/internal/a/one", "may not import packages/store"],
  ["node/src/aetherd.ts", "value", "./daemon/main.ts"],
  ["node/src/daemon/main.ts", "value", "./run.ts"],
  ["node/src/cluster/server/one.ts", "type", "../../daemon/run.ts", "only node/src/aetherd.ts"],
  ["sim/src/one.ts", "value", "@aether/node/internal/daemon/run", "only node/src/aetherd.ts"],
  ["cli/src/aether.ts", "value", "./main.ts"],
  ["cli/src/base/terminal/one.ts", "dynamic", "../../main.ts", "only cli/src/aether.ts"],
  ["node/src/agent/own.ts", "value", "./sensors/load.ts"],
  ["node/src/agent/core.ts", "value", "@aether/core/internal/registry"],
  ["node/src/agent/library.ts", "value", "ws"],
  ["node/src/agent/member.ts", "type", "../member/member.ts", "only itself, core, system and libraries"],
  ["node/src/agent/store.ts", "value", "@aether/store/internal/a/one", "only itself, core, system and libraries"],
  ["node/src/host/one.ts", "value", "../base/log.ts", "only itself, core, system and libraries"],
  ["cli/src/base/path.test.ts", "value", "@aether/store/a/one", "for programs outside"],
  ["cli/src/base/present.ts", "type", "@aether/store/internal/a/one"],
  ["store/src/git/shared.ts", "value", "@aether/cloud/internal/http/outbound"],
  ["store/src/git/more.ts", "value", "@aether/cloud/internal/contract/provider", "may not import packages/cloud"],
  ["node/src/monitoring/alerts/named.ts", "request", "node:https", "knows no proxy"],
  ["node/src/monitoring/alerts/all.ts", "namespace", "node:http", "knows no proxy"],
  ["node/src/monitoring/alerts/late.ts", "dynamic", "undici", "knows no proxy"],
  ["node/src/monitoring/alerts/global.ts", "fetch", "https://example.com", "knows no proxy"],
  ["node/src/monitoring/alerts/local.ts", "ownFetch", "a secret"],
  ["node/src/monitoring/alerts/server.ts", "value", "node:http"],
  ["node/src/cluster/member/peer-http.ts", "request", "node:https"],
  ["node/src/agent/files.ts", "value", "@aether/system/internal/durable-file"],
  ["node/src/agent/lock.ts", "value", "@aether/cloud/internal/local/registry", "only itself, core, system and libraries"],
  ["store/src/git/files.ts", "value", "@aether/system/internal/durable-file"],
  ["node/src/metal/text.ts", "errorText", "", "use errorText"],
  ["raft/src/text.ts", "errorText", ""],
  ["node/src/metal/wait.ts", "backoff", "", "use backoffMs"],
  ["core/src/kernel/backoff.ts", "backoff", ""],
  ["node/src/metal/write.ts", "rename", "a file", "use writeAtomically"],
  ["node/src/metal/run.ts", "execFile", "ip", "use runToEnd"],
  ["node/src/agent/metal/own.ts", "viewByString", "machine/m-1", "use the noun's viewKey"],
  ["cli/src/metal/promised.ts", "promisified", "ip", "use runToEnd"],
  ["cli/src/metal/blocking.ts", "spawnSync", "ip", "use runToEndSync"],
  ["cli/src/metal/collect.ts", "collect", "ip", "use runToEnd"],
  ["system/src/start-program.ts", "collect", "ssh"],
];
const kinds = {
  lookup: "export const x = (world) =>\n  world.get(rows);\nexport const y = (): Rejection => reject();",
  longRule: `export function x() {\n${"  step();\n\n".repeat(4)}}`,
  refusal: "export const x = (): Rejection => reject();",
  errorText: "export const text = (e) => (e instanceof Error ? e.message : String(e));",
  backoff: "export const waitMs = (tries) => 250 * 2 ** tries;",
  rename: "await rename(`${path}.new`, %);",
  execFile: "execFile(%);",
  promisified: "await promisify(execFile)(%);",
  viewByString: "export const own = (view) => view.things[%];",
  spawnSync: "spawnSync(%);",
  collect: 'spawn(%).stdout.on("data", (chunk) => (output += chunk));',
  request: "import { request as send } from %;",
  namespace: "import * as http from %;",
  fetch: "await fetch(%);",
  ownFetch: "export const read = (fetch) => fetch(%);",
  value: "import { x } from %;",
  type: "import type { X } from %;",
  typeQuery: "export type X = import(%).X;",
  dynamic: "await import(%);",
  reexport: "export { x } from %;",
  comment: "// import { x } from %;",
};

const root = mkdtempSync(join(tmpdir(), "aether-lint-"));
let diagnostics: readonly { readonly filename: string; readonly message: string }[] = [];

function write(path: string, text: string): void {
  mkdirSync(dirname(join(root, path)), { recursive: true });
  writeFileSync(join(root, path), text);
}

beforeAll(() => {
  for (const [file, kind, specifier] of files) write(`packages/${file}`, kinds[kind].replace("%", `"${specifier}"`));
  const ours = JSON.parse(readFileSync(join(import.meta.dirname, "../../.oxlintrc.json"), "utf8")) as {
    rules: object;
    overrides: object;
  };
  const rules = Object.fromEntries(Object.entries(ours.rules).filter(([name]) => name.startsWith("aether/")));
  write(
    "lint.json",
    JSON.stringify({
      plugins: ["import"],
      overrides: ours.overrides,
      jsPlugins: [join(import.meta.dirname, "aether.js")],
      categories: { correctness: "off" },
      rules,
    }),
  );
  const oxlint = join(import.meta.dirname, "../../node_modules/oxlint/bin/oxlint");
  const { stdout } = spawnSync(process.execPath, [oxlint, "-c", "lint.json", "-f", "json", "packages"], {
    cwd: root,
    encoding: "utf8",
  });
  ({ diagnostics } = JSON.parse(stdout));
}, 60_000);
afterAll(() => rmSync(root, { recursive: true, force: true }));

it.for(files)("%s with a %s import of %s", ([file, , , complaint]) => {
  const said = diagnostics.filter(({ filename }) => filename === `packages/${file}`).map(({ message }) => message);
  expect(said).toEqual(complaint === undefined ? [] : expect.arrayContaining([expect.stringContaining(complaint)]));
});
