/** Follows docs/internals/adding-a-noun.md in a copy of the checkout. The steps build on each other. */
import { appendFileSync, cpSync, mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { PageShell } from "../../packages/cli/src/testing/page-shell.ts";

const root = resolve(import.meta.dirname, "../..");
const page = readFileSync(join(root, "docs/internals/adding-a-noun.md"), "utf8");
const shell = new PageShell();
shell.runMs = 240_000;
const copy = join(shell.folder, "checkout");
const timeout = 300_000;

async function type(lines: string): Promise<string> {
  const { code, printed } = await shell.run(`set -e; cd '${copy}'; ${lines}`);
  expect(code, [lines, ...printed].join("\n")).toBe(0);
  return printed.join("\n");
}

/** Libraries are shared with the checkout. The links of the workspaces are relative, so their copies lead to the copied packages. */
function copyCheckout(): void {
  const filter = (path: string): boolean => basename(path) !== "dist";
  for (const part of [
    "packages",
    "scripts",
    "packaging",
    "vitest.config.ts",
    ".oxlintrc.json",
    "docs",
    "fixtures",
    "node_modules/@aether",
    "package.json",
    "tsconfig.json",
  ])
    cpSync(join(root, part), join(copy, part), { recursive: true, verbatimSymlinks: true, filter });
  for (const name of readdirSync(join(root, "node_modules")).filter((one) => one !== "@aether" && !one.startsWith(".")))
    symlinkSync(join(root, "node_modules", name), join(copy, "node_modules", name));
}

const importLine = (name: string, path: string): string => `import { ${name} } from ${JSON.stringify(path)};\n`;

function replaceIn(file: string, old: string, next: string): void {
  const text = readFileSync(join(copy, file), "utf8");
  expect(text, file).toContain(old);
  writeFileSync(join(copy, file), text.replace(old, next));
}

beforeAll(() => {
  copyCheckout();
  for (const [, path = "", code = ""] of page.matchAll(/^```ts\n\/\/ (\S+)\n([^]*?)^```$/gm)) {
    const file = join(copy, "packages/core/src", path);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, code);
  }
  // One entry in each list that the page says a domain always needs, and no other edit.
  const lists = Array.from(page.matchAll(/^\| `(\S+)` \| always/gm), ([, file]) => file);
  expect(lists).toEqual(["packages/core/src/registry.ts", "scripts/lint/domains.js"]);
  replaceIn("packages/core/src/registry.ts", "  monitoringDomain,\n", "  monitoringDomain,\n  coordinationDomain,\n");
  appendFileSync(join(copy, "packages/core/src/registry.ts"), importLine("coordinationDomain", "./coordination/nouns.ts"));
  replaceIn("scripts/lint/domains.js", '"monitoring"', '"monitoring", "coordination"');
}, timeout);

afterAll(() => shell.dispose());

it("the page's command generates the golden bytes and the client's routes, and the noun is listed", { timeout }, async () => {
  const [, variables, words] = /^(AETHER_GOLDEN=.*) npm test -- (.*)$/m.exec(page) ?? [];
  // `npm test` would install the libraries first.
  await type(`${variables} node node_modules/vitest/vitest.mjs run --maxWorkers 1 ${words} 2>&1`);
  await type(
    "ls fixtures/events | grep LockTaken; node scripts/print-nouns.ts | grep TakeLock; grep /v1/locks fixtures/api/openapi.json",
  );
});

it("the example passes the linter, and the type check with a typed client's calls", { timeout }, async () => {
  const program = `${importLine("connect", "./client.ts")}
    const client = await connect();
    await client.locks.take("deploy", { body: { seconds: 3600 } });
    const holder: string = (await client.locks.get("deploy")).holder;
    console.log("held by", holder);
    await client.locks.take("deploy", { body: { seconds: 1 } }).catch((error: Error) => console.log("refused:", error.message));
    client.close();`;
  writeFileSync(join(copy, "packages/cli/src/take-lock.ts"), program);
  const include = ["packages/core/src/coordination", "packages/cli/src/take-lock.ts"];
  writeFileSync(join(copy, "example.json"), JSON.stringify({ extends: "./tsconfig.json", include }));
  await type("node node_modules/oxlint/bin/oxlint packages/core/src/coordination 2>&1");
  await type("node node_modules/typescript/bin/tsc -p example.json");
});

it("a cluster serves the noun's routes, keeps its rule and shows its history", { timeout }, async () => {
  const aether = "node packages/cli/src/aether.ts";
  const cluster = '[cluster]\nname = "locks"\nsize = 1\n[cloud]\nprovider = "local"\n[members]\nagents = false\n';
  writeFileSync(join(copy, "cluster.toml"), cluster);
  await type(`${aether} cluster bootstrap cluster.toml`);
  expect(await type("node packages/cli/src/take-lock.ts")).toMatch(/^held by (\S+)\nrefused: \1 holds deploy$/);
  expect(await type(`${aether} cluster history lock/deploy`)).toContain("LockTaken");
  expect(await type(`${aether} events`)).toContain("LockTaken");
});
