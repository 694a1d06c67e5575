import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { parseDocument, type Document } from "@aether/core/internal/metal/fleet-file/read";
import { readFleet } from "@aether/core/internal/metal/fleet-file/testing/files";
import { isFlakeLocked } from "@aether/core/internal/metal/objects/flake";
import { hasNix, writeNixPrograms } from "@aether/node/internal/host/testing/real-nix";
import { afterEach, expect, it, onTestFinished, vi } from "vitest";
import { lockFlakes } from "./lock-flakes.ts";

afterEach(() => void vi.unstubAllEnvs());

async function apply(flake: string): Promise<readonly [flake: unknown, warnings: string]> {
  const text = `[host_deployments.web]\nsystem = { driver = "nixos", flake = "${flake}", attribute = "web" }\nclasses = ["web"]`;
  const { fleet, faults } = readFleet([parseDocument("fleet.toml", text) as Document]);
  expect(faults).toEqual([]);
  let warnings = "";
  const { system } = (await lockFlakes(fleet, { err: (line) => void (warnings += line) })).hostDeployments?.["web"] ?? {};
  return [system?.driver === "nixos" && system.flake, warnings];
}

it.skipIf(!hasNix)("a branch is stored as its newest commit", { timeout: 60_000 }, async () => {
  const root = mkdtempSync(join(tmpdir(), "aether-nix-"));
  onTestFinished(() => {
    execFileSync("chmod", ["-R", "u+w", root]);
    rmSync(root, { recursive: true });
  });
  writeNixPrograms(join(root, "bin"), root);
  vi.stubEnv("PATH", `${root}/bin:${process.env["PATH"]}`);
  const cwd = join(root, "fleet");
  const flake = `git+file://${root}/fleet`;
  mkdirSync(cwd);
  const git = (line: string): string => execFileSync("git", line.split(" "), { cwd, encoding: "utf8", stdio: "pipe" }).trim();
  writeFileSync(join(cwd, "flake.nix"), "{ outputs = _: {}; }");
  for (const line of ["init", "add .", "-c user.name=a -c user.email=a@example.com -c commit.gpgsign=false commit -m one"])
    git(line);
  const [locked] = await apply(flake);
  expect(locked).toContain(`rev=${git("rev-parse HEAD")}`);
  // What `aether export` prints is taken again as it is.
  expect(await apply(String(locked))).toEqual([locked, ""]);
  writeFileSync(join(cwd, "flake.nix"), "{ outputs = _: { changed = true; }; }");
  expect(await apply(flake)).toEqual([flake, expect.stringContaining("it has changes that are not committed")]);
});

it("without Nix a file is still taken, and the warning says what to write", async () => {
  vi.stubEnv("PATH", "/nonexistent");
  expect(await apply("path:/nonexistent")).toEqual([
    "path:/nonexistent",
    expect.stringMatching(/nix is not installed.+name a commit/),
  ]);
});

it("only a commit or a hash locks a flake", () => {
  const commit = "4f".repeat(20);
  const locked = [
    `github:a/b/${commit}`,
    `gitlab:a/b/${commit}?dir=x`,
    `git+https://h/r?ref=main&rev=${commit}`,
    "path:/f?narHash=sha256-AA",
  ];
  const moving = [
    "github:a/b",
    "github:a/b/v1.2",
    "github:a/b/4f2a9c1",
    `git+https://h/a/${commit}`,
    `git+https://h/r?ref=${commit}`,
  ];
  expect([...locked, ...moving].filter(isFlakeLocked)).toEqual(locked);
});
