/** An agent's steps with real files. Members take the same check: cli/src/cluster/upgrade/signed.process.test.ts. */
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, statSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { signedThings } from "@aether/core/internal/identity/signature/testing/keys";
import { trustInView } from "@aether/core/internal/identity/signature/trust";
import { hashFile } from "@aether/system/internal/hash-file";
import { expect, it, onTestFinished, vi } from "vitest";
import { UpgradeSteps, type UpgradePorts } from "../../agent/maintenance/upgrade/upgrade-steps.ts";
import { AgentPrograms } from "./agent-programs.ts";
import { AgentReleaseFolder } from "./agent-releases.ts";
import { buildOf } from "./archive.ts";
import { ReleaseFolder } from "./folder.ts";
import { ownPlatform } from "./identify.ts";
import { MemberReleases } from "./member-releases.ts";
import { admitSigned, readReleaseSubject } from "./release-trust.ts";

const id = `0.7.0+${buildOf(Buffer.from("program"), "24")}`;
const release = { id, version: "0.7.0", node: "24", platform: ownPlatform, levels: { oldest: 1, newest: 6 }, nodeOptions: [] };

function agent(running = "0.6.0") {
  const root = mkdtempSync(join(tmpdir(), "aether-trust-"));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const files = join(root, "aether");
  const archive = join(root, "bundle.tar.gz");
  const ran = join(root, "ran");
  mkdirSync(join(files, "bin"), { recursive: true });
  writeFileSync(join(files, "bin/node"), `#!/bin/sh\n: > ${ran}; echo '${JSON.stringify(release)}'\n`, { mode: 0o4755 });
  writeFileSync(join(files, "aetherd.js"), "program");
  writeFileSync(join(files, "release.json"), JSON.stringify(release));
  const folder = new ReleaseFolder(root);
  const releases = new AgentReleaseFolder(new AgentPrograms(folder, running, { id: running, line: ["node"] }));
  const fetch = async () => (execFileSync("tar", ["-czf", archive, "-C", root, "aether"]), archive);
  const startStandIn = () => Promise.reject(new Error("the trial begins"));
  const steps = new UpgradeSteps({ releases, artifacts: { fetch }, startStandIn } as unknown as UpgradePorts);
  const run = (step: string, things: object, allowOlder = false) => {
    const order = { release: id, bundles: [{ platform: ownPlatform, digest: "" }], allowOlder, withinMs: 5_000 };
    const context = { report: () => undefined, orders: () => ({ view: { things } }) };
    return steps.run({ operation: "1", step, attempt: 1, order }, context as never);
  };
  return {
    root,
    fetch,
    files,
    ran,
    run,
    staged: folder.folderOf(id),
    signed: async () => signedThings(await readReleaseSubject(files, id)),
  };
}

it("runs nothing of a bundle that differs from the signed one in any file", async () => {
  const { files, ran, run, signed, staged } = agent();
  const things = await signed();
  await expect(run("stage", signedThings())).rejects.toThrow("is not signed");
  writeFileSync(join(files, "aetherd-agent.js"), "");
  await expect(run("stage", things)).rejects.toThrow("is not signed");
  rmSync(join(files, "aetherd-agent.js"));
  symlinkSync("/tmp", join(files, "node_modules"));
  await expect(run("stage", things)).rejects.toThrow('"node_modules", which is no plain file');
  expect(existsSync(ran)).toBe(false);
  rmSync(join(files, "node_modules"));
  expect([await run("stage", things), existsSync(ran)]).toEqual([{ outcome: "done" }, true]);
  expect(statSync(join(staged, "bin/node")).mode & 0o7000).toBe(0);
  await expect(run("trial", things)).rejects.toThrow("the trial begins");
});

it("does not try what was staged before there were signers", async () => {
  const { run } = agent();
  await run("stage", {});
  await expect(run("trial", signedThings())).rejects.toThrow("is not signed");
});

it("a member's own copy of a release, which has other files than the bundle, gives way to the signed one only", async () => {
  const { root, fetch, files, staged, signed } = agent();
  const member = new MemberReleases(root, { info: () => undefined } as never);
  const stage = async (things: Record<string, unknown>) => {
    const archive = await fetch();
    const sha256 = await hashFile(archive);
    await member.receive({ sha256, offset: 0, bytes: readFileSync(archive) });
    return member.stage(id, sha256, admitSigned({ trust: trustInView(things) }));
  };
  await stage({});
  writeFileSync(join(files, "aetherd-agent.js"), "");
  expect(await stage(signedThings())).toMatchObject({ message: expect.stringContaining("is not signed") });
  expect(["aetherd.js", "aetherd-agent.js"].map((name) => existsSync(join(staged, name)))).toEqual([true, false]);
  expect(await stage(await signed())).toMatchObject({ id });
  expect(await readReleaseSubject(staged, id)).toEqual(await readReleaseSubject(files, id));
});

it("a member stages an artifact only if it is signed, leaves the file in place, and fetches none for a staged release", async () => {
  const { root, fetch, signed } = agent();
  const member = new MemberReleases(root, { info: () => undefined } as never);
  const artifact = await fetch();
  const findArtifact = vi.fn<() => Promise<string>>(async () => artifact);
  const stage = async (things: Record<string, unknown>) =>
    member.stage(id, await hashFile(artifact), admitSigned({ trust: trustInView(things) }), findArtifact);
  expect(await stage(signedThings())).toMatchObject({ message: expect.stringContaining("is not signed") });
  expect(await stage(await signed())).toMatchObject({ id });
  expect(existsSync(artifact)).toBe(true);
  findArtifact.mockClear();
  expect(await stage(await signed())).toMatchObject({ id });
  expect(findArtifact).not.toHaveBeenCalled();
});

it("takes an older signed release only on a person's word", async () => {
  const { run, signed } = agent("0.8.0");
  await expect(run("stage", await signed())).rejects.toThrow("older than what runs (0.8.0); if that is meant, say --back");
  expect(await run("stage", await signed(), true)).toEqual({ outcome: "done" });
});

it("follows no link of a bundle while it finds out what that is", async () => {
  const { files, ran, run } = agent();
  rmSync(join(files, "release.json"));
  symlinkSync(ran, join(files, "release.json"));
  await expect(run("stage", signedThings())).rejects.toThrow("not plain files");
  expect(existsSync(ran)).toBe(false);
});
