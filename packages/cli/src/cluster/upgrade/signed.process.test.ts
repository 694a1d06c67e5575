/** Upgrades of a cluster that has signers, with real daemons and the real ssh-keygen and ssh-agent. */
import { execFileSync, spawn } from "node:child_process";
import { appendFileSync, existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from "vitest";
import { ReleaseFolder } from "@aether/node/internal/cluster/upgrade/folder";
import { exit } from "../../base/terminal/failure.ts";
import { expectExit } from "../../testing/expect-exit.ts";
import { Operator } from "../../testing/operator.ts";
import { makeTestBundle } from "../../testing/releases.ts";
import { version } from "../../version.ts";
import type { StatusView } from "../cluster/status.ts";

const admin = new Operator(
  "signed",
  '[cluster]\nname = "{name}"\nsize = 1\n[cloud]\nprovider = "local"\n[backup]\nenabled = false\n[members]\nagents = true\nentrances = false\n',
);
const at = (...names: string[]): string => join(admin.folder, ...names);
const sh = (script: string): string =>
  execFileSync("sh", ["-ec", script], { cwd: admin.folder, encoding: "utf8", stdio: "pipe" });
const oncall = (words: string, env = {}) => admin.begin(words.split(" "), { AETHER_HOME: at("laptop"), ...env }).ended;
const asAdmin = (words: string) => admin.run(...words.split(" "));
const done = (text: string | RegExp) => ({ code: exit.done, stdout: expect.stringMatching(text) as string });
const failure = (code: number, text: string | RegExp) => ({ code, stderr: expect.stringMatching(text) as string });
const versions = async () => (await admin.json<StatusView>("cluster", "status")).members.map((one) => one.version);
const slow = { timeout: 600_000 };
let bundle: Awaited<ReturnType<typeof makeTestBundle>>;

beforeAll(async () => {
  expect(await admin.bootstrap()).toMatchObject({ code: exit.done });
  await asAdmin(`operator add oncall --file ${at("oncall.pem")}`);
  await oncall(`context import ${at("oncall.pem")}`);
  sh(`ssh-keygen -q -t ed25519 -N 'open sesame' -f ada; ssh-keygen -q -t ecdsa -N '' -f bob; ssh-keygen -q -t ed25519 -N '' -f cy
    for name in ada bob cy; do echo "$name $(cat $name.pub)"; done > allowed_signers
    printf '#!/bin/sh\\necho open sesame\\n' > askpass; chmod +x askpass`);
  bundle = await makeTestBundle(admin.folder, "90.0.0", {
    first: `process.getBuiltinModule("fs").writeFileSync("${at("ran")}", "");`,
  });
}, slow.timeout);
afterAll(() => admin.dispose());

it("is healthy without signers; then only an admin changes them", slow, async () => {
  expect(await asAdmin("health")).toMatchObject(done("healthy"));
  expect(await asAdmin(`cluster signer set ${at("allowed_signers")} --threshold 3`)).toMatchObject(
    done(/3 of these keys[^]*admins: admin/),
  );
  expect(await oncall("cluster signer remove --yes")).toMatchObject(
    failure(exit.rejected, "only an admin may change the signers"),
  );
  appendFileSync(admin.file, "[history]\nkeep = 5000\n");
  expect(await oncall(`cluster apply ${admin.file} --yes`)).toMatchObject(failure(exit.rejected, "only an admin may apply"));
});

it("runs nothing of a bundle until enough keys have signed: with a passphrase, from ssh-agent, and offline", slow, async () => {
  const add = `cluster signature add ${bundle.file}`;
  const upgrade = `cluster upgrade --yes --to ${bundle.file}`;
  const askpass = { SSH_ASKPASS: at("askpass"), SSH_ASKPASS_REQUIRE: "force" };
  expect(await oncall(`${add} --key ${at("ada")}`, askpass)).toMatchObject(done("has 1 of the 3 signatures"));

  const agent = spawn("ssh-agent", ["-D", "-a", at("agent.sock")], { stdio: "ignore" });
  onTestFinished(() => void agent.kill());
  await vi.waitFor(() => sh("SSH_AUTH_SOCK=agent.sock ssh-add bob && rm bob"), { timeout: 30_000 });
  expect(await oncall(`${add} --key ${at("bob.pub")}`, { SSH_AUTH_SOCK: at("agent.sock") })).toMatchObject(
    done("has 2 of the 3"),
  );
  expect(await oncall(upgrade)).toMatchObject(failure(exit.rejected, "n1: release 90.0.0.* has 2 of the 3 signatures"));
  expect(existsSync(at("ran"))).toBe(false);

  const { stdout: statement } = await oncall(`cluster signature statement ${bundle.file}`, { AETHER_HOME: at("no-cluster") });
  const byHand = sh(`tar -xzf ${bundle.file}; cd aether; find . -type f | LC_ALL=C sort | xargs sha256sum | sha256sum`).slice(
    0,
    64,
  );
  expect(statement).toBe(`namespace aether-release\ndigest sha256:${byHand}\nversion ${bundle.release.id}\n`);
  writeFileSync(at("statement"), statement);
  sh("ssh-keygen -Y sign -n aether-release -f cy statement");
  expect(await oncall(`${add} --signature ${at("statement.sig")}`)).toMatchObject(done("may run: signed by ada, bob, cy"));

  // The id covers aetherd.js alone.
  sh("echo '# changed' >> aether/bin/node; tar -czf forged.tar.gz aether");
  expect(await oncall(`cluster upgrade --yes --to ${at("forged.tar.gz")}`)).toMatchObject(
    failure(exit.rejected, "is not signed"),
  );
  expect(existsSync(at("ran"))).toBe(false);
  expect(await oncall(upgrade)).toMatchObject({ code: exit.done });
  expect(await versions()).toEqual(["90.0.0"]);
  const agentData = join(admin.clusterFolder, "agents/n1/data");
  expect((await new ReleaseFolder(agentData).selection()).current).toBe(bundle.release.id);
  expect(readFileSync(join(agentData, "view.json"), "utf8")).toContain("signers/current");
});

it("goes back to what ran before, and then not forward to a staged release whose signatures are gone", slow, async () => {
  const { subjects } = await admin.json<{ subjects: { id: string }[] }>("cluster", "signature", "list");
  expect(await oncall("cluster upgrade --yes --back")).toMatchObject({ code: exit.done });
  expect(await asAdmin(`cluster signature remove ${subjects[0]?.id.slice(0, 12)} --yes`)).toMatchObject({ code: exit.done });
  expect(await oncall("cluster upgrade --yes --to 90.0.0")).toMatchObject(failure(exit.rejected, "is not signed"));
  const exempt = `cluster signature exempt ${bundle.file} --reason urgent`;
  expect(await oncall(exempt)).toMatchObject(failure(exit.rejected, "only an admin may let something run unsigned"));
  expect(await asAdmin("operator promote oncall")).toMatchObject(done("oncall is an admin"));
  expect(await oncall(exempt)).toMatchObject(done("may run: exempted by oncall"));
});

it("lets a new member fetch the cluster's release, unless its files were changed", slow, async () => {
  expect(await oncall("cluster upgrade --yes --to 90.0.0")).toMatchObject({ code: exit.done });
  expect(await asAdmin("cluster scale --members 2")).toMatchObject({ code: exit.done });
  for (const node of ["n1", "n2"])
    writeFileSync(join(admin.clusterFolder, "nodes", node, "data/releases", bundle.release.id, "extra.js"), "");
  expect(await asAdmin("cluster scale --members 3")).toMatchObject({ code: exit.done });
  expect((await asAdmin("node logs n3")).stdout).toMatch(/release-not-fetched.*is not signed/);
  expect(await versions()).toEqual(["90.0.0", "90.0.0", version]);
});

it("signs an artifact as it signs its file", slow, async () => {
  sh(`echo '{"builtAt": "2026-12-01T10:00:00Z"}' > aether-system.json; tar --format=ustar -cf debian-12.tar aether-system.json`);
  await oncall(`artifact upload ${at("debian-12.tar")}`);
  const { stdout } = await oncall(`cluster signature statement ${at("debian-12.tar")}`);
  expect(stdout).toContain(`version 2026-12-01T10:00:00Z\nmanifest sha256:${sh("sha256sum aether-system.json").slice(0, 64)}\n`);
  expect(await oncall("cluster signature statement debian:12")).toMatchObject({ stdout });
  const raw = (await oncall("cluster signer show --raw")).stdout;
  expect(raw).toBe(readFileSync(at("allowed_signers"), "utf8").replace(/ \S+$/gm, ""));
});

it("signs a NixOS system with one time for all signers, and not the same path from another cache", slow, async () => {
  const deploy = async (cache: string, soak: string) => {
    const system = `{ driver = "nixos", store_path = "/nix/store/${"0".repeat(32)}-nixos", cache = "https://${cache}.example" }`;
    writeFileSync(at("fleet.toml"), `[host_deployments.nix]\nsystem = ${system}\nlabels = { os = "nixos" }\nsoak = "${soak}"\n`);
    expectExit(await oncall(`apply ${at("fleet.toml")} --yes`), exit.done);
  };
  await deploy("ours", "1s");
  const { stdout, stderr } = await oncall("cluster signature statement deployment/nix");
  const declared = /declares (.*ours.*)/.exec(stderr)?.[1];
  const digest = sh(`printf %s '${declared}' | sha256sum`).slice(0, 64);
  expect(stdout, stderr).toMatch(new RegExp(`^namespace aether-system\ndigest sha256:${digest}\nversion 20.*Z\n$`));
  expect(await oncall(`cluster signature add ${digest.slice(0, 12)} --key ${at("cy")}`)).toMatchObject(done("has 1 of the 3"));
  await deploy("ours", "2s");
  expect(await oncall("cluster signature statement deployment/nix")).toMatchObject({ stdout });
  await deploy("theirs", "2s");
  expect((await oncall("cluster signature statement deployment/nix")).stdout).not.toContain(digest);
});

it("signs the flake of a profile, if that names a commit", slow, async () => {
  const declare = async (flake: string) => {
    writeFileSync(at("fleet.toml"), `[profiles.nix]\nsystem = { driver = "nixos", flake = "${flake}", attribute = "box" }\n`);
    expectExit(await oncall(`apply ${at("fleet.toml")} --yes`), exit.done);
    return oncall(`cluster signature add profile/nix --key ${at("cy")}`);
  };
  expect(await declare("github:example/fleet")).toMatchObject({
    code: exit.rejected,
    stderr: expect.stringContaining("names no commit"),
  });
  expect(await declare(`github:example/fleet/${"c".repeat(40)}`)).toMatchObject(done("has 1 of the 3"));
});

it("has signers and signatures in its backups, from which a new cluster gets them", slow, async () => {
  expect(await asAdmin("backup create")).toMatchObject({ code: exit.done });
  expect(await asAdmin("backup drill")).toMatchObject({ code: exit.done });
});

it("gives the holder of the cluster secret a new admin when the last one is lost", slow, async () => {
  expect(await oncall("operator revoke admin")).toMatchObject({ code: exit.done });
  rmSync(join(admin.clusterFolder, "pki/operator.pem"));
  admin.env["AETHER_OPERATOR"] = "rescuer";
  await admin.bootstrap();
  expect(await asAdmin("operator demote oncall")).toMatchObject(done("oncall is no admin"));
});
