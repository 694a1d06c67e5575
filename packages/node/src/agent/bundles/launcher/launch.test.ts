/** The engine, on a folder that stands for a host. on-host.process.test.ts has the real programs. */
import { chmodSync, cpSync, existsSync, readdirSync, readlinkSync, rmSync, statSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { blobOf } from "@aether/core/internal/bundles/format/role-index";
import { makeKey } from "@aether/core/internal/identity/signature/testing/keys";
import type { TestBundleOptions } from "../../../host/role-bundle/testing/test-bundle.ts";
import { planFiles } from "../components/files.ts";
import { makeFakeRoot, signedBundle, testKey, testTrust } from "../testing/fake-root.ts";
import type { Planner, Step } from "./component.ts";
import { diagnose } from "./diagnose.ts";
import { runChecked } from "./host.ts";
import { readHistory, readInstalled, stateFolder } from "./state.ts";
import { planFile } from "./steps.ts";

const filesOf = (texts: Record<string, string>) =>
  ({ kind: "files", settings: { files: Object.keys(texts).map((name) => ({ path: `/${name}` })) }, files: texts }) as const;

const bundle = (sequence: number, texts: Record<string, string> = { "etc/a": `a${sequence}` }, more: TestBundleOptions = {}) =>
  signedBundle({ sequence, ...more, components: [filesOf(texts), ...(more.components ?? [])] });

/** A host on which the kind `helm`, which comes before `files`, and the kind `depot`, which comes after, have these steps. */
const hostWith = (planners: { helm?: Planner; depot?: Planner }) =>
  makeFakeRoot({}, { planners: { files: planFiles, ...planners } });
const withKind = (kind: "helm" | "depot"): TestBundleOptions => ({ components: [{ kind }] });
const always =
  (step: Step): Planner =>
  () =>
    Promise.resolve([step]);
const failure: Step = { text: "fail", apply: () => Promise.reject(new Error("it broke")) };

describe("before the first step", () => {
  it.each([
    ["a wrong key", bundle(1, undefined, { signWith: makeKey("mallory") }), "signature", "is not among the signers"],
    ["no signature", bundle(1, undefined, { signWith: [] }), "signature", "is not signed"],
    ["a changed index", { ...bundle(1), indexBytes: bundle(2).indexBytes }, "signature", "signed something else"],
    [
      "another release",
      bundle(1, {}, { requires: { os: { id: "ubuntu", codename: "noble" } } }),
      "preflight",
      "runs debian bookworm",
    ],
    [
      "another processor",
      bundle(1, {}, { requires: { architecture: process.arch === "x64" ? "arm64" : "amd64" } }),
      "preflight",
      "processor",
    ],
    ["too little disk", bundle(1, {}, { requires: { diskBytes: 2 ** 52 } }), "preflight", "needs 4 PiB"],
    ["an old launcher", bundle(1, {}, { requires: { launcher: "9.0.0" } }), "preflight", "needs Aether 9.0.0"],
  ])("%s is refused with a remedy, and nothing is written", async (_, source, reason, message) => {
    const host = makeFakeRoot();
    const before = host.snapshot();
    const error = { reason, message: expect.stringContaining(message), hint: expect.stringMatching(/\w+ \w+/) };
    expect(await host.launch("install", source)).toMatchObject({ outcome: "refused", error });
    expect(host.snapshot()).toEqual(before);
  });

  it("tells of a clock in the past and of fapolicyd at once", async () => {
    const host = makeFakeRoot({ systemctl: () => ({}) }, { now: () => 0 });
    host.write("/etc/fapolicyd/fapolicyd.conf", "permissive = 0\n");
    expect((await host.launch("install", bundle(1))).error?.message).toMatch(/^the clock says 1970.*; fapolicyd is enforcing/);
    host.write("/etc/fapolicyd/fapolicyd.conf", "permissive = 1\n");
    expect((await host.launch("install", bundle(1))).error?.message).not.toContain("fapolicyd");
  });

  it.each(["plan", "install"] as const)("%s finds a changed byte in any blob", async (verb) => {
    const source = bundle(1, { "etc/a": "a", "etc/z": "z".repeat(1_000) });
    for (const [digest, good] of [...source.blobs]) {
      const host = makeFakeRoot();
      source.blobs.set(digest, good.with(0, (good[0] ?? 0) ^ 1));
      expect(await host.launch(verb, source)).toMatchObject({ outcome: "refused", error: { reason: "digest" } });
      expect(existsSync(join(host.root, "etc/a"))).toBe(false);
      source.blobs.set(digest, good);
    }
  });

  it("keeps the signers and their threshold, and has none by default", async () => {
    const host = makeFakeRoot();
    const second = makeKey("second");
    const signedTwice = (sequence: number) => bundle(sequence, undefined, { signWith: [testKey, second] });
    expect((await host.launch("install", signedTwice(1), { trust: null })).error?.hint).toContain("--signers");
    await host.launch("install", signedTwice(1), { trust: { signers: [testKey.signer, second.signer], threshold: 2 } });
    expect((await host.launch("upgrade", bundle(2), { trust: null })).error?.message).toContain("has 1 of the 2 signatures");
    expect((await host.launch("upgrade", signedTwice(2), { trust: null })).outcome).toBe("changed");
  });

  it("refuses an older sequence, the same one with other content, and another role, unless that is asked for", async () => {
    const host = makeFakeRoot();
    expect((await host.launch("upgrade", bundle(2))).error?.hint).toBe("run aetherd bundle install FILE");
    await host.launch("install", bundle(2));
    const other = bundle(1, undefined, { role: "sdcore" });
    const refusals = [];
    for (const source of [bundle(1), bundle(2, { "etc/a": "other" }), other])
      refusals.push((await host.launch("install", source)).error);
    expect(refusals.map((error) => error?.reason)).toEqual(["sequence", "sequence", "role"]);
    expect((await host.launch("repair", bundle(3))).error?.hint).toContain("upgrade");
    expect(host.read("/etc/a")).toBe("a2");
    expect((await host.launch("install", bundle(1), { allowOlder: true })).outcome).toBe("changed");
    expect((await host.launch("install", other, { replaceRole: true })).outcome).toBe("changed");
  });

  it.each(["/etc/../../escaped", "/etc/sudoers.d/x", "/etc/ssh/sshd_config"])("a signed bundle cannot write %s", async (path) => {
    const source = signedBundle({ components: [{ kind: "files", settings: { files: [{ path }] } }] });
    expect(await makeFakeRoot().launch("install", source)).toMatchObject({
      outcome: "refused",
      error: { message: expect.stringContaining("must") },
    });
  });

  it("lets no component write outside the host's tree", async () => {
    const host = hostWith({ helm: always({ text: "escape", apply: (change) => change.write("/etc/../../escaped", "x") }) });
    expect((await host.launch("install", bundle(1, {}, withKind("helm")))).error?.message).toContain("is no plain absolute path");
  });

  it("lets only one run change the host, and tells a check that one does", async () => {
    const begun = Promise.withResolvers<void>();
    const goOn = Promise.withResolvers<void>();
    const steps: Step[] = [{ text: "wait", apply: () => (steps.pop(), begun.resolve(), goOn.promise) }];
    const host = hostWith({ helm: () => Promise.resolve([...steps]) });
    const source = bundle(1, undefined, withKind("helm"));
    const both = [host.launch("install", source), host.launch("install", source)];
    expect((await Promise.race(both)).error?.reason).toBe("busy");
    await begun.promise;
    expect((await host.launch("check", source)).error?.reason).toBe("busy");
    goOn.resolve();
    expect((await Promise.all(both)).map(({ outcome }) => outcome).toSorted()).toEqual(["changed", "refused"]);
  });
});

describe("a host with a bundle", () => {
  it("is not written to by a plan, a check or a second run", async () => {
    const host = makeFakeRoot();
    const bare = host.snapshot();
    expect(await host.launch("plan", bundle(1))).toMatchObject({
      outcome: "planned",
      steps: [{ text: "/etc/a is missing: write it" }],
    });
    expect(host.snapshot()).toEqual(bare);
    await host.launch("install", bundle(1));
    const installed = host.snapshot();
    const trust = { ...testTrust, signers: [...testTrust.signers, makeKey("new").signer] };
    expect((await host.launch("check", bundle(2), { trust, inputs: { "rke2-mode": "agent" } })).outcome).toBe("drifted");
    for (const verb of ["install", "upgrade", "repair", "check"] as const)
      expect((await host.launch(verb, bundle(1))).outcome).toBe("unchanged");
    expect(host.snapshot()).toEqual(installed);
  });

  it.each([
    ["differs", (path: string) => cpSync(join(path, "../passwd"), path)],
    ["is missing", (path: string) => rmSync(path)],
    ["has mode 0666", (path: string) => chmodSync(path, 0o666)],
  ])("is corrected by the same version when a file %s", async (text, drift) => {
    const host = makeFakeRoot();
    await host.launch("install", bundle(1));
    for (const [verb, source] of [["repair"], ["install", bundle(1)]] as const) {
      drift(join(host.root, "etc/a"));
      expect(await host.launch("check")).toMatchObject({ outcome: "drifted", steps: [{ text: expect.stringContaining(text) }] });
      expect((await host.launch(verb, source)).outcome).toBe("changed");
      expect([host.read("/etc/a"), statSync(join(host.root, "etc/a")).mode & 0o777]).toEqual(["a1", 0o644]);
    }
  });

  it("gets new content under the same version, from only the blobs that it lacks", async () => {
    const host = makeFakeRoot();
    await host.launch("install", bundle(1, { "etc/a": "a", "etc/b": "old" }, { version: "1" }));
    const next = bundle(2, { "etc/a": "a", "etc/b": "new" }, { version: "1" });
    const needed = next.index.components.flatMap(({ files }) => files.slice(1).map((file) => blobOf(file).digest));
    for (const digest of next.blobs.keys()) if (!needed.includes(digest)) next.blobs.delete(digest);
    expect((await host.launch("stage", next)).outcome).toBe("staged");
    expect(host.read("/etc/b")).toBe("old");
    next.blobs.clear();
    expect((await host.launch("upgrade", next)).steps).toEqual([{ kind: "files", text: "/etc/b differs: replace it" }]);
  });

  it("uses no damaged copy from its store", async () => {
    const host = makeFakeRoot();
    const source = bundle(1);
    await host.launch("install", source);
    for (const path of ["/etc/a", `${stateFolder}/store/${source.index.components[0]?.files[0]?.digest.slice(7)}`])
      host.write(path, "xx");
    expect((await host.launch("repair")).error?.hint).toBe("run aetherd bundle repair FILE");
    await host.launch("repair", source);
    expect(host.read("/etc/a")).toBe("a1");
  });

  it("rolls back once without a file, and keeps the content of two bundles", async () => {
    const host = makeFakeRoot();
    for (const source of [bundle(1), bundle(2), bundle(3, { "etc/b": "b" })]) await host.launch("install", source);
    expect(readdirSync(join(host.root, stateFolder, "store"))).toHaveLength(4);
    expect(await host.launch("rollback")).toMatchObject({ outcome: "changed", bundle: { sequence: 2 } });
    expect([host.read("/etc/a"), existsSync(join(host.root, "etc/b"))]).toEqual(["a2", false]);
    expect((await host.launch("rollback")).outcome).toBe("refused");
  });
});

describe("a run that fails", () => {
  it("is undone, is in the history, and leaves the installed version", async () => {
    const host = hostWith({ depot: always(failure) });
    await host.launch("install", bundle(1, { "etc/a": "a1", "etc/gone": "g" }));
    symlinkSync("elsewhere", join(host.root, "etc/link"));
    const result = await host.launch(
      "upgrade",
      bundle(2, { "etc/a": "a2", "etc/link": "l", "opt/new/b": "b" }, withKind("depot")),
    );
    expect(result).toMatchObject({ outcome: "failed", left: [], error: { message: "depot: it broke" } });
    expect([readlinkSync(join(host.root, "etc/link")), existsSync(join(host.root, "opt"))]).toEqual(["elsewhere", false]);
    expect(await host.launch("check")).toMatchObject({ outcome: "unchanged", bundle: { sequence: 1 } });
    expect((await readHistory(host.root)).map(({ outcome, error }) => [outcome, error?.message])).toEqual([
      ["changed", undefined],
      ["failed", "depot: it broke"],
    ]);
  });

  it("keeps a component up to its last step with no way back, and says so", async () => {
    const write = (name: string): Step => ({ text: name, apply: (change) => change.write(`/etc/${name}`, name) });
    const steps = [write("before"), { ...write("final"), noWayBack: "it is so" }, write("after"), failure];
    const host = hostWith({ helm: () => Promise.resolve(steps) });
    expect((await host.launch("install", bundle(1, {}, withKind("helm")))).left).toEqual(["helm: final"]);
    expect(["before", "final", "after"].map((name) => existsSync(join(host.root, "etc", name)))).toEqual([true, true, false]);
  });

  it("does not take a step's success for its effect", async () => {
    const host = hostWith({ helm: always({ text: "nothing is deployed: deploy it", apply: () => Promise.resolve() }) });
    const { outcome, error } = await host.launch("install", bundle(1, {}, withKind("helm")));
    expect([outcome, error?.message]).toEqual([
      "failed",
      "helm is not in effect after its steps: nothing is deployed: deploy it",
    ]);
    expect(await readInstalled(host.root)).toBeNull();
  });

  it("notices that a component has broken an earlier one", async () => {
    const host = hostWith({ helm: (_, on) => planFile(on, "/etc/a", "helm's") });
    expect((await host.launch("install", bundle(1, undefined, withKind("helm")))).error?.message).toContain(
      "helm is not in effect",
    );
  });

  it("tells no secret in an event, a file or a diagnosis", async () => {
    const secret = "K10-very-secret";
    const host = hostWith({
      helm: (_, on) => planFile(on, "/etc/token", on.inputs["rke2-token"] ?? "", { mode: 0o600 }),
      depot: always({ text: `use ${secret}`, noWayBack: "none", apply: () => Promise.reject(new Error(`bad token ${secret}`)) }),
    });
    const inputs = { "rke2-token": secret, "rke2-mode": "agent" };
    await host.launch("install", bundle(1, {}, withKind("helm")), { inputs });
    await host.launch("upgrade", bundle(2, {}, withKind("depot")), { inputs });
    const report = await diagnose({ root: host.root, launcherVersion: "0.6.0" });
    expect(report).toMatchObject({
      installed: expect.arrayContaining(["rke2-mode=agent"]),
      history: expect.arrayContaining(["  depot: bad token [rke2-token]"]),
    });
    const paths = Object.keys(host.snapshot()).filter((path) => statSync(join(host.root, path)).isFile());
    expect(paths.filter((path) => host.read(path).includes(secret))).toEqual(["etc/token"]);
    expect(JSON.stringify([report, host.events])).not.toContain(secret);
  });
});

describe("a run that is killed", () => {
  /** A service that reads its file only when it is told to. Its planner can see the file alone. */
  function makeServiceHost(onAct: () => void = () => undefined) {
    const helm: Planner = async ({ settings }, on) =>
      (await planFile(on, "/etc/service", String(settings))).map((write) => ({
        text: write.text,
        async apply(change) {
          await change.undo(["reload"]);
          await write.apply(change);
          await runChecked(on, ["reload"]);
        },
      }));
    const host = hostWith({ helm });
    host.programs["reload"] = () => (onAct(), host.write("/run/loaded", host.read("/etc/service")), onAct(), {});
    return host;
  }
  const version = (sequence: number) =>
    bundle(
      sequence,
      { "etc/a": `a${sequence}`, [`opt/${sequence}/b`]: "b" },
      { components: [{ kind: "helm", settings: sequence }] },
    );
  const observe = (host: ReturnType<typeof makeFakeRoot>) => [
    ...["/run/loaded", "/etc/a"].map(host.read),
    ...Object.keys(host.snapshot()).filter((path) => path.endsWith("/b")),
  ];

  /** What a kill would leave, at each event of an upgrade and around each act of the service. */
  async function listRemains() {
    const remains: ReturnType<typeof makeFakeRoot>[] = [];
    let isWatched = false;
    const keep = (): void => {
      if (!isWatched) return;
      const copy = makeServiceHost();
      cpSync(host.root, copy.root, { recursive: true });
      remains.push(copy);
    };
    const host = makeServiceHost(keep);
    await host.launch("install", version(1));
    isWatched = true;
    await host.launch("upgrade", version(2), { onEvent: ({ type }) => type !== "ended" && keep() });
    expect(remains.length).toBeGreaterThan(9);
    return remains;
  }

  it("at any point is finished by the next run", async () => {
    for (const host of await listRemains()) {
      expect((await host.launch("upgrade", version(2))).outcome).toBe("changed");
      expect(observe(host)).toEqual(["2", "a2", "opt/2/b"]);
      expect((await host.launch("check")).outcome).toBe("unchanged");
    }
  });

  it("at any point leaves nothing behind when another bundle follows", async () => {
    for (const host of await listRemains()) {
      await host.launch("upgrade", version(3));
      expect(observe(host)).toEqual(["3", "a3", "opt/3/b"]);
    }
  });

  it("is shown as drift, and is rolled back or repaired without the file, also with a torn journal", async () => {
    for (const [verb, sequence] of [
      ["rollback", 1],
      ["repair", 2],
    ] as const) {
      const host = makeServiceHost();
      const stop = new AbortController();
      await host.launch("install", version(1));
      const options = { signal: stop.signal, onEvent: ({ type }: { type: string }) => type === "verified" && stop.abort() };
      expect((await host.launch("upgrade", version(2), options)).outcome).toBe("interrupted");
      host.write(`${stateFolder}/run/journal`, `${host.read(`${stateFolder}/run/journal`)}\n{"type":"fi`);
      expect((await host.launch("check")).outcome).toBe("drifted");
      await host.launch(verb);
      expect(observe(host)).toEqual([`${sequence}`, `a${sequence}`, `opt/${sequence}/b`]);
    }
  });
});
