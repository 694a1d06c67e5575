import { execFileSync } from "node:child_process";
import { chmodSync, globSync, mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { DamageCheck } from "./damage-check.ts";

it.each(["pack", "idx"])("a rotten .%s file is found within a day, and forgotten once it is moved away", async (ending) => {
  const cwd = mkdtempSync(join(tmpdir(), "aether-damage-"));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  for (const line of ["init -b main", "commit --allow-empty -m first", "repack -ad"])
    execFileSync("git", `-c user.name=a -c user.email=a@example.org ${line}`.split(" "), { cwd, stdio: "pipe" });
  const dir = join(cwd, ".git");
  let now = 0;
  const check = new DamageCheck({ dir, signal: new AbortController().signal, now: () => now });
  const passAndSleep = () => check.pass((ms) => (now += ms));
  await passAndSleep();
  await passAndSleep();
  expect([check.damage, Math.round(now / 3_600_000)]).toEqual([undefined, 24]);

  const [file = ""] = globSync(`${dir}/objects/pack/*.${ending}`);
  chmodSync(file, 0o600);
  writeFileSync(file, readFileSync(file).fill("rot", 40, 46));
  await passAndSleep();
  await passAndSleep();
  expect(check.damage).toEqual({ dir, why: expect.stringMatching(/^pack-/) });

  renameSync(dir, `${dir}.damaged`);
  await passAndSleep();
  expect(check.damage).toBeUndefined();
});
