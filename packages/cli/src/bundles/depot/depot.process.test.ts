/** The depot on a real cluster, through the command. The hosts are folders, on which the shipped agent runs the launcher. */
import { randomBytes } from "node:crypto";
import { appendFileSync, existsSync, mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { afterAll, afterEach, beforeAll, describe, expect, it } from "vitest";
import type { NodeRoleAnswer } from "@aether/core/internal/bundles/node-role/routes";
import { makeKey } from "@aether/core/internal/identity/signature/testing/keys";
import { readInstalled } from "@aether/node/internal/agent/bundles/launcher/state";
import { signedBundle, testKey } from "@aether/node/internal/agent/bundles/testing/fake-root";
import { memberSource } from "@aether/node/internal/agent/workloads/artifacts/cache";
import { openBundle } from "@aether/node/internal/host/role-bundle/open";
import type { TestBundle, TestBundleOptions } from "@aether/node/internal/host/role-bundle/testing/test-bundle";
import { writeArchive, writeToFolder } from "@aether/node/internal/host/role-bundle/write";
import { exit } from "../../base/terminal/failure.ts";
import { Operator } from "../../testing/operator.ts";
import { StandInBox } from "../../testing/stand-in-host.ts";
import type { Pushed } from "./push-bundle.ts";

const toml = `[cluster]\nname = "{name}"\nsize = 3\n[cloud]\nprovider = "local"\n[security]\ncluster_secret = "\${secrets:depot}"\n`;
const patiently = { timeout: 120_000, interval: 200 };
const firmware = randomBytes(3 * 2 ** 20);

function bundleOf(sequence: number, options: TestBundleOptions = {}): TestBundle {
  const files = { "etc/gnb.conf": `version ${sequence}\n`, "etc/empty": "", "opt/firmware": firmware };
  const settings = { files: Object.keys(files).map((name) => ({ path: `/${name}` })) };
  return signedBundle({ sequence, components: [{ kind: "files", settings, files }], ...options });
}

describe("the depot", { timeout: 300_000 }, () => {
  const operator = new Operator("depot", toml);
  operator.env["AETHER_SECRET_DEPOT"] = "3e9a7c1b5d2f48e6a0c4b8d2f6e1a573";
  const first = bundleOf(1);
  const second = bundleOf(2);
  const third = bundleOf(3);
  const boxes: Record<string, StandInBox> = {};

  const json = <A>(line: string): Promise<A> => operator.json<A>(...line.split(" "));
  const says = async (line: string, code: number = exit.done): Promise<string> => {
    const ended = await operator.run(...line.split(" "));
    expect(ended.code, `${line}: ${ended.stdout}${ended.stderr}`).toBe(code);
    return ended.stdout + ended.stderr;
  };
  const archive = async (bundle: TestBundle): Promise<string> => {
    const path = join(operator.folder, `${bundle.id.slice(7, 19)}.role`);
    await writeArchive(path, bundle);
    return path;
  };
  const apply = (text: string, code?: number): Promise<string> => {
    writeFileSync(join(operator.folder, "fleet.toml"), text);
    return says(`apply ${join(operator.folder, "fleet.toml")} --yes`, code);
  };
  const deploy = (keys = ""): Promise<string> =>
    apply(
      `[host_deployments.masts]\nsystem = { driver = "bundle", role = "gnb" }\nlabels = { role-bundle = "gnb" }\nsoak = "0s"\n${keys}`,
    );
  const setCodename = ({ root }: StandInBox, codename: string) =>
    writeFileSync(join(root, "etc/os-release"), `ID=debian\nVERSION_CODENAME=${codename}\n`);
  const joinBox = async (name: string, flags: string): Promise<StandInBox> => {
    const { token, addresses } = await json<{ token: string; addresses: string[] }>(`agent token create ${flags}`);
    const box = (boxes[name] = await StandInBox.join(operator.folder, addresses, token, name));
    mkdirSync(join(box.root, "etc"), { recursive: true });
    setCodename(box, "bookworm");
    writeFileSync(join(box.root, "etc/passwd"), `root:x:${process.getuid?.()}:${process.getgid?.()}::/root:/bin/sh\n`);
    writeFileSync(join(box.root, "etc/group"), `root:x:${process.getgid?.()}:\n`);
    return box;
  };
  const confOf = (name: string): string => join(boxes[name]!.root, "etc/gnb.conf");
  const versions = (...names: string[]) => names.map((name) => readFileSync(confOf(name), "utf8").trim().slice(-1)).join(" ");
  const roleOf = (name: string) => json<NodeRoleAnswer>(`bundle status ${name}`).catch(() => undefined);
  const awaitState = async (name: string, state: string): Promise<void> => {
    await expect.poll(() => roleOf(name), patiently).toMatchObject({ state });
  };

  beforeAll(() => says(`cluster bootstrap --config ${operator.file}`), 300_000);
  afterEach(async ({ task }) => {
    if (task.result?.state !== "fail") return;
    for (const noun of ["bundle", "rollout"]) process.stderr.write((await operator.run(noun, "status", "-o", "wide")).stdout);
  });
  afterAll(async () => {
    for (const box of Object.values(boxes)) box.stop();
    await operator.dispose();
  });

  it("takes only what the cluster's signers have signed, and shows no blob as an artifact", async () => {
    const file = await archive(first);
    const signers = join(operator.folder, "allowed_signers");
    expect(await says(`bundle push ${file}`, exit.rejected)).toContain("the cluster has no signers");
    writeFileSync(signers, `release namespaces="aether-bundle" ${testKey.signer.key}\n`);
    await says(`cluster signer set ${signers}`);
    const forged = await archive(bundleOf(9, { signWith: makeKey("eve") }));
    expect(await says(`bundle push ${forged}`, exit.rejected)).toContain("is not among the signers");
    expect(await says(`bundle push ${file}`)).toContain("pushed gnb:1.1");
    expect(await says(`bundle push ${file}`)).toContain("already");
    expect(await says("bundle list")).toMatch(/gnb +1\.1 +1 +3/);
    expect(await says("bundle show gnb")).toContain("debian bookworm");
    expect(await says("artifact list")).toContain("no artifacts");
    await says(`artifact remove ${first.id}`, exit.notFound);
    await says("agent token create --role-bundle gmb", exit.notFound);
  });

  it("makes hosts their role at first contact, by a token and by a class, with an event for each step", async () => {
    await apply('[classes.radio]\nrole_bundle = "gnb"');
    const joined = [await joinBox("a", "--role-bundle gnb"), await joinBox("b", "--role-bundle gnb")];
    for (const box of [...joined, await joinBox("by-class", "--class radio")]) box.boot();
    for (const name of ["a", "b", "by-class"]) await awaitState(name, "installed");
    expect(versions("a", "b", "by-class")).toBe("1 1 1");
    expect(readFileSync(join(boxes["a"]!.root, "opt/firmware")).equals(firmware)).toBe(true);
    expect(await says("bundle status a --watch")).toMatch(/fetch +1\.1: 5 of 5 blobs.*\n +files +3 changes/);
    expect((await says("cluster history node-role/a")).match(/NodeRoleStepped/g)).toHaveLength(2);
  });

  it("gives blobs to no agent of another role, and changes no host that its agent does not own", async () => {
    const other = await joinBox("other", "--label role-bundle=sdcore");
    const shared = await joinBox("shared", "--class radio");
    other.boot();
    shared.boot("off");
    await expect
      .poll(async () => (await roleOf("other"))?.why, patiently)
      .toContain("the depot has no bundle of the role sdcore");
    const read = async ({ access }: StandInBox) =>
      buffer((await memberSource(access.addresses[0]!, access, first.id, AbortSignal.timeout(60_000)).open(0)).body);
    await expect(read(other)).rejects.toThrow("names it");
    expect((await read(boxes["a"]!)).equals(first.indexBytes)).toBe(true);
    await awaitState("shared", "failed");
    expect([(await roleOf("shared"))?.why, readdirSync(shared.root)]).toEqual(["its agent has AETHER_REBOOT=off", ["etc"]]);
    await says("node label shared role-bundle=");
    await expect.poll(() => roleOf("shared"), patiently).toBeUndefined();
  });

  it("hands a role's password to the node that pulls it, once the secret is stored", async () => {
    const settings = { accounts: [{ name: "ops", password_from: "onramp-password" }] };
    await says(`bundle push ${await archive(bundleOf(1, { role: "ops", components: [{ kind: "service_account", settings }] }))}`);
    const box = await joinBox("ops", "--role-bundle ops");
    appendFileSync(join(box.root, "etc/passwd"), "ops:x:990:990::/nonexistent:/usr/sbin/nologin\n");
    mkdirSync(join(box.root, "usr/sbin"), { recursive: true });
    writeFileSync(join(box.root, "usr/sbin/chpasswd"), '#!/bin/sh\nread -r line; echo "$line" >etc/shadow\n', { mode: 0o755 });
    box.boot();
    const path = "role-bundles/ops/onramp-password";
    await expect.poll(async () => (await roleOf("ops"))?.why, patiently).toContain(`aether secret set ${path} -`);
    writeFileSync(join(operator.folder, "password"), "open sesame\n");
    await says(`secret set ${path} @${join(operator.folder, "password")}`);
    await awaitState("ops", "installed");
    expect(readFileSync(join(box.root, "etc/shadow"), "utf8")).toBe("ops:open sesame\n");
  });

  it("rolls out a new version with only its new blobs, while a new host takes the one that is proven", async () => {
    const stick = join(operator.folder, "stick");
    for (const bundle of [first, second]) await writeToFolder(stick, bundle);
    const { bundles } = await json<{ bundles: Pushed[] }>(`bundle push ${stick}`);
    expect(bundles.map(({ newBlobs }) => newBlobs)).toEqual([0, 2]);
    await deploy("approval = true");
    await expect.poll(() => says("rollout status masts"), patiently).toContain("approve");
    (await joinBox("late", "--role-bundle gnb")).boot();
    await awaitState("late", "installed");
    expect(versions("a", "b", "late")).toBe("1 1 1");
    await deploy();
    await says("rollout status masts --watch");
    expect(versions("a", "b", "late", "by-class")).toBe("2 2 2 1");
    expect(
      await says(
        "cluster history operation-target/" +
          (await json<{ operation: string }>("rollout status masts")).operation +
          "/a -o json",
      ),
    ).toContain('"fetchBytes":10');
    await expect.poll(() => says("bundle list"), patiently).toMatch(/1\.2 +2 .* 3 .*\n.*1\.1 +1 .* 1 /);
  });

  it("lets a host go back by itself that is not confirmed, also without its agent, and stops there", async () => {
    await says(`bundle push ${await archive(third)}`);
    await deploy('confirm_within = "30s"\nprobes = [{ command = ["sh", "-c", "echo the radio is deaf; exit 1"] }]');
    await expect.poll(() => says("rollout status masts"), patiently).toContain("the radio is deaf");
    boxes["a"]!.stop();
    await expect.poll(() => versions("a"), patiently).toBe("2");
    boxes["a"]!.restartAgent();
    await says("rollout status masts --watch", exit.failed);
    expect(versions("a", "b", "late")).toBe("2 2 2");
    expect(await says("bundle remove gnb:1.3 --yes", exit.rejected)).toContain("is the system of host-deployment masts");
  });

  it("goes on with a rollout and a first pull when the leader dies, after a host that was refused is corrected", async () => {
    const fresh = await joinBox("fresh", "--class radio");
    setCodename(fresh, "trixie");
    fresh.boot();
    await awaitState("fresh", "failed");
    expect(await says("bundle status fresh")).toContain("build it for the host's release");
    expect(await says("node show fresh")).toMatch(/^bundle +gnb: failed, so it gets no new work/m);
    expect(await says("bundle status fresh")).toContain("aether node label fresh role-bundle=");
    const gate = join(operator.folder, "gate");
    await deploy(`probes = [{ command = ["test", "-e", "${gate}"] }]`);
    await expect.poll(() => versions("a", "b", "late"), patiently).toContain("3");
    await operator.killMember((await json<{ leader: string }>("cluster status")).leader);
    setCodename(fresh, "bookworm");
    for (const name of ["a", "fresh"]) boxes[name]!.restartAgent();
    writeFileSync(gate, "");
    await awaitState("fresh", "installed");
    await says("rollout status masts --watch");
    expect(versions("a", "b", "late", "fresh")).toBe("3 3 3 3");
  });

  it("shows a local change as drift, and repairs it when asked", async () => {
    writeFileSync(confOf("b"), "version 7\n");
    boxes["b"]!.restartAgent();
    await expect.poll(() => says("bundle status b"), patiently).toMatch(/Drift\n +files: .*\/etc\/gnb\.conf/);
    await expect.poll(() => says("rollout plan masts"), patiently).toContain("/etc/gnb.conf");
    await says("rollout start masts --yes");
    expect(versions("b")).toBe("3");
    await expect.poll(() => roleOf("b"), patiently).toMatchObject({ driftCount: 0 });
  });

  it("rolls back from what the hosts keep, also to a bundle that has left the depot", async () => {
    expect(await says("bundle remove gnb:1.2 --yes")).toContain("removed gnb:1.2");
    await says("rollout rollback masts --yes");
    expect(versions("a", "b", "late")).toBe("2 2 2");
    expect((await readInstalled(boxes["a"]!.root))?.id).toBe(second.id);
  });

  it("exports a bundle to a folder as it was pushed", async () => {
    const stick = join(operator.folder, "second-stick");
    const { path } = await json<{ path: string }>(`bundle export gnb:1.1 --to ${stick}`);
    await writeArchive(join(stick, "again.role"), await openBundle(path));
    expect(readFileSync(join(stick, "again.role")).equals(readFileSync(await archive(first)))).toBe(true);
    rmSync(join(stick, "blobs/sha256", first.index.sbom.digest.slice(7)));
    await says(`bundle export gnb:1.1 --to ${stick}`);
    expect(existsSync(join(stick, "blobs/sha256", first.index.sbom.digest.slice(7)))).toBe(true);
  });

  it("brings a removed bundle back from a backup, with its blobs", async () => {
    const { commit } = await json<{ commit: string }>("backup create");
    await says("bundle remove gnb:1.1 --yes");
    await says(`backup restore ${commit} --yes`);
    expect(await says(`bundle export gnb:1.1 --to ${join(operator.folder, "third-stick")}`)).toContain("wrote gnb:1.1");
  });
});
