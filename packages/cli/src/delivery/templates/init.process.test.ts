/** The built command finds the templates beside itself, as it does in a package. */
import { execFileSync } from "node:child_process";
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, it } from "vitest";
import { builtCommand } from "../../testing/built-command.ts";
import { templates } from "../deploy/template-list.ts";

const shipped = join(import.meta.dirname, "../../../templates");
const folder = mkdtempSync(join(tmpdir(), "aether-templates-"));
afterAll(() => rmSync(folder, { recursive: true }));

it("offers every template that is shipped", () => {
  expect(Object.keys(templates).toSorted()).toEqual(readdirSync(shipped).toSorted());
});

it.for(Object.keys(templates))("writes the files of %s as they are shipped", (name) => {
  execFileSync(process.execPath, [builtCommand, "init", join(folder, name), "--template", name]);
  expect(() => execFileSync("diff", ["--recursive", join(shipped, name), join(folder, name)])).not.toThrow();
});
