import { mkdirSync, mkdtempSync, rmSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { openInRoot } from "./server-process.ts";

it("a container's links lead to its own files, and never out of its root", async () => {
  const outside = mkdtempSync(join(tmpdir(), "root-"));
  onTestFinished(() => rmSync(outside, { recursive: true }));
  const root = join(outside, "root");
  for (const folder of ["run", "var"]) mkdirSync(join(root, folder), { recursive: true });
  for (const file of ["root/run/socket", "secret"]) writeFileSync(join(outside, file), "");
  const links = { run: "/run", absolute: join(outside, "secret"), upward: "../../secret", circle: "circle" };
  for (const [name, target] of Object.entries(links)) symlinkSync(target, join(root, "var", name));

  const found = await openInRoot(root, "/var/run/socket");
  expect((await found.stat()).ino).toBe(statSync(join(root, "run/socket")).ino);
  await found.close();
  for (const name of ["absolute", "upward"]) await expect(openInRoot(root, `/var/${name}`)).rejects.toThrow("ENOENT");
  await expect(openInRoot(root, "/var/circle")).rejects.toThrow("too many links");
});
