import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { makeFakeRoot, signedBundle, testKey } from "../agent/bundles/testing/fake-root.ts";
import { formatSigner } from "../host/allowed-signers.ts";
import { writeArchive } from "../host/role-bundle/write.ts";
import { bundleMain } from "./bundle-main.ts";

async function makeHost() {
  const host = makeFakeRoot();
  const file = join(host.root, "gnb.role");
  const signers = join(host.root, "signers");
  const components = [{ kind: "files", settings: { files: [{ path: "/etc/motd" }] }, files: { "etc/motd": "hello" } }] as const;
  await writeArchive(file, signedBundle({ components }));
  host.write("/signers", formatSigner(testKey.signer));
  const aetherd = async (...args: string[]) => {
    const said = { stdout: [] as string[], stderr: [] as string[] };
    const code = await bundleMain(args, { AETHER_ROOT: host.root }, undefined, (stream, lines) => said[stream].push(...lines));
    return { code, ...said };
  };
  return { ...host, file, signers, aetherd };
}

describe("aetherd bundle", () => {
  it("plans, installs, finds drift and repairs, with Aether's exit codes", async () => {
    const { aetherd, file, signers, write } = await makeHost();
    expect(await aetherd("install", file)).toMatchObject({
      code: 4,
      stderr: ["error: this host has no signers yet", expect.stringContaining("--signers")],
    });
    expect(await aetherd("plan", file, "--signers", signers)).toEqual({
      code: 0,
      stdout: [
        "plan gnb 1.1 (sequence 1)",
        "  files: /etc/motd is missing: write it",
        "note: this host has no role bundle",
        "1 step to do; nothing was changed",
      ],
      stderr: [],
    });
    const installed = await aetherd("install", file, "--signers", signers, "--roles", "mgmt,core,ran", "--force");
    expect([installed.code, installed.stdout[0]]).toEqual([0, expect.stringContaining("the bundle is the role")]);
    write("/etc/motd", "drift");
    expect((await aetherd("check")).code).toBe(1);
    expect((await aetherd("diagnose")).stdout).toContain("check:\n  drifted\n    files: /etc/motd differs: replace it");
    const events = (await aetherd("repair", "-o", "json")).stdout.map((line) => JSON.parse(line) as { type: string });
    expect(events.map(({ type }) => type)).toEqual(["started", "planned", "step", "verified", "ended"]);
    expect((await aetherd("check", file)).code).toBe(0);
  });

  it("refuses a file that is no role bundle, or is not there", async () => {
    const { aetherd, signers, root } = await makeHost();
    for (const path of [signers, join(root, "missing")])
      expect(await aetherd("install", path)).toMatchObject({
        code: 4,
        stderr: [expect.stringContaining(path), expect.anything()],
      });
  });

  it.each([
    [["instal", "x"], "the commands are"],
    [["install"], "needs the bundle's file"],
    [["check", "--threshold", "2"], "needs --signers"],
    [["check", "--set", "rke2-token=hunter2"], "say --secret rke2-token=FILE"],
    [["check", "--secret", "rke2-token=hunter2"], "cannot read the file of rke2-token"],
    [["check", "--onramp-password", "hunter2"], "--secret onramp-password=FILE"],
  ])("explains %j, and repeats no secret", async (args, message) => {
    const { code, stderr } = await (await makeHost()).aetherd(...args);
    expect([code, stderr[0]]).toEqual([2, expect.stringContaining(message)]);
    expect(stderr.join("")).not.toContain("hunter2");
  });
});
