/** What a release exported is still found under its old path and name: see ../README.md. */
import { execFileSync } from "node:child_process";
import { beforeAll, expect, it } from "vitest";
import released from "../../../fixtures/releases/exports.json" with { type: "json" };
import { writeStubs } from "./stubs.ts";

beforeAll(writeStubs);

/** Run by Node itself, so that paths are resolved as they are for a user. */
const listExports = `
  const found = {};
  for (const path of process.argv.slice(1)) found[path] = await import(path).then(Object.keys, (error) => error.message);
  console.log(JSON.stringify(found));
`;

it("every released export can be imported", () => {
  const args = ["--input-type=module", "--eval", listExports, ...Object.keys(released)];
  const printed = execFileSync(process.execPath, args, { cwd: import.meta.dirname, encoding: "utf8", timeout: 240_000 });
  const found = JSON.parse(printed) as Record<string, readonly string[] | string>;
  const missing = Object.entries(released).flatMap(([path, names]) => {
    const now = found[path] ?? [];
    return names
      .split(" ")
      .filter((name) => typeof now === "string" || !now.includes(name))
      .map((name) => `${name} of ${path}${typeof now === "string" ? `: ${now}` : ""}`);
  });
  expect(missing).toEqual([]);
}, 250_000);

it("the old functions of enrolment take and give the old field names", async () => {
  const path = "@aether/node/enrolment/birth-file";
  const { birthText, parseBirth } = await import(path);
  const cluster = { id: "ab".repeat(16), name: "prod" };
  const file = {
    version: 1,
    cluster,
    node: "n1",
    attempt: 1,
    port: 7400,
    caFingerprint: "cd".repeat(32),
    ticket: "t".repeat(43),
  };
  const { ok: birth } = parseBirth(JSON.stringify(file));
  expect(birth).toHaveProperty("ticket");
  expect(JSON.parse(birthText(birth))).toEqual(file);
});
