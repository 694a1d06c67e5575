import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { chmodSync, existsSync, readdirSync, readFileSync, symlinkSync, utimesSync } from "node:fs";
import { join } from "node:path";
import type { Fields } from "@aether/core/internal/bundles/format/shape";
import { specSections } from "@aether/core/internal/bundles/spec/sections";
import { digestOf } from "@aether/core/internal/identity/signature/subject";
import { hasKeygen } from "@aether/core/internal/identity/signature/testing/keygen";
import { signedBundle } from "@aether/node/internal/agent/bundles/testing/fake-root";
import { writeArchive, writeToFolder } from "@aether/node/internal/host/role-bundle/write";
import { describe, expect, it } from "vitest";
import { withBundle } from "../archive/with-bundle.ts";
import { findOwnMirrors } from "../gather/debs.ts";
import { Lock } from "./lock.ts";
import { readSpecFiles } from "./spec-file.ts";
import { readComponent, specHead, Workshop } from "./testing/workshop.ts";

const docs = join(import.meta.dirname, "../../../../../docs");
const spec = (version = "1.0") => `${specHead(version)}files:\n  - {path: /opt/site, source: site}\n`;
const site = { "gnb.yaml": spec(), "site/run": "#!/bin/sh\n".repeat(40_000), "site/data/noise": randomBytes(300_000) };

describe("a build", () => {
  it("gives the same bytes in another folder, at another time, under another umask and with other comments", async () => {
    const one = new Workshop(site);
    const other = new Workshop({ ...site, "gnb.yaml": `# ours\n${spec()}`.replaceAll("\n", "\r\n") });
    chmodSync(one.path("site/run"), 0o755);
    chmodSync(other.path("site/run"), 0o700);
    utimesSync(other.path("site/run"), 1, 1);
    const archive = await one.build("gnb.yaml");
    expect(digestOf(readFileSync(await other.build("gnb.yaml")))).toBe(digestOf(readFileSync(archive)));
    const { settings, files } = await readComponent(archive, "files");
    expect(settings).toMatchObject({
      files: [
        { path: "/opt/site/data/noise", mode: 0o644 },
        { path: "/opt/site/run", mode: 0o755 },
      ],
    });
    expect(files.map(({ zstd }) => zstd !== undefined)).toEqual([false, true]);
    expect(readdirSync(one.path("cache"))).toEqual([]);
  });

  it("with --locked fails on each kind of drift, and writes nothing", async () => {
    const shop = new Workshop(site);
    const locked = () => shop.build("gnb.yaml", { lockMode: "locked", to: shop.path("out") });
    await expect(locked()).rejects.toThrow("--locked needs");
    await shop.build("gnb.yaml");
    const lock = readFileSync(shop.path("gnb.lock"), "utf8");
    shop.write({ "site/run": "other", "site/new": "", launcher: "newer" });
    await expect(locked()).rejects.toThrow(
      /site\/new is new\n.*site\/run has changed\n.*settings of files has changed\n.*launcher/,
    );
    expect([existsSync(shop.path("out")), readFileSync(shop.path("gnb.lock"), "utf8")]).toEqual([false, lock]);
    await shop.build("gnb.yaml");
    await expect(locked()).resolves.toBe(shop.path("out/gnb-1.0.role"));
  });

  it("of a folder builds each spec, after it has told the errors of all", async () => {
    const shop = new Workshop({ "a.yaml": `${specHead()}deb: []`, "b.yml": `${specHead()}unit: []`, ".draft.yaml": "?" });
    const { code, err } = await shop.aether("bundle build --spec ./");
    expect([code, err]).toEqual([2, expect.stringMatching(/has 2 errors:\n.*a.yaml:4:1: deb .*debs\?\n.*b.yml:4:1: unit /)]);
    shop.write({ "a.yaml": specHead(), "b.yml": specHead() });
    await shop.build("");
    expect(readdirSync(shop.folder).filter((name) => name.endsWith(".role"))).toEqual(["a-1.0.role", "b-1.0.role"]);
    shop.write({ "b.yml": `${specHead()}role: a` });
    await expect(shop.build("")).rejects.toThrow("would both be a-1.0.role");
  });

  it("tells with the other errors which files are missing, and which sections do not go together", async () => {
    const sections = "deb: []\nfiles: [{path: /a, source: gone}]\ndepot: {bundles: [none.yaml]}\nimages: {auto_extract: true}\n";
    const { err } = await new Workshop({ "a.yaml": specHead() + sections }).aether("bundle build --spec ./a.yaml --dry-run");
    expect([...err.matchAll(/a\.yaml:(\d):\d+: (\S+ \w+ \w+)/g)].map(([, line, words]) => `${line} ${words}`)).toEqual([
      "4 deb is not",
      "5 files[0].source names gone",
      "6 depot needs a",
      "6 depot.bundles[0] names none",
      "7 images has neither",
      "7 images.auto_extract has no",
    ]);
  });

  it.each(["", " --dry-run"])("refuses a missing key before it begins%s", async (flag) => {
    const { code, err } = await new Workshop(site).aether(`bundle build --spec ./gnb.yaml --to ./ --key ./ada${flag}`);
    expect([code, err]).toEqual([3, expect.stringMatching(/^error: there is no key .*ada\nhint: to make one: ssh-keygen /)]);
  });

  it("warns when it replaces a bundle of the same version with other content", async () => {
    const shop = new Workshop(site);
    const warnings: string[] = [];
    const build = () =>
      shop.build("gnb.yaml", { warn: (text) => void (text.includes("raise bundle_version") && warnings.push(text)) });
    for (const _ of [1, 2]) await build();
    expect(warnings).toEqual([]);
    shop.write({ "site/run": "other" });
    await build();
    expect(warnings).toHaveLength(1);
  });

  it("reads its own lock again, however long the name of a pin is", async () => {
    const shop = new Workshop();
    const name = `wheels ${"package ".repeat(200)}`;
    const first = await Lock.read(shop.path("a.lock"), "reuse");
    await first.pin(name, () => Promise.resolve(["pinned"]));
    shop.write({ "a.lock": first.finish().text });
    expect(await (await Lock.read(shop.path("a.lock"), "locked")).pin(name, () => Promise.resolve([]))).toEqual(["pinned"]);
  });

  it("refuses a role for its depot that the cluster would not take", async () => {
    const shop = new Workshop({ "site.yaml": `${specHead()}aether: {mode: management}\ndepot: {bundles: [gnb.role]}` });
    const files = Object.fromEntries(Array.from({ length: 800 }, (_, at) => [`${"long/".repeat(200)}${at}`, ""]));
    await writeArchive(shop.path("gnb.role"), signedBundle({ components: [{ kind: "charts", settings: {}, files }] }));
    await expect(shop.build("site.yaml")).rejects.toThrow("an index of more than 800 KiB");
  });

  it("finds the mirrors of this computer, also in the lists of Debian's cloud images", async () => {
    const shop = new Workshop({
      "main.list": "https://a.example/debian\tpriority:1\n",
      "security.list": "https://b.example/debian-security\n",
    });
    const uris = ["main", "security"].map((name) => `mirror+file:${shop.path(name)}.list/`).join("\n");
    expect(await findOwnMirrors(uris)).toEqual({
      mirror: "https://a.example/debian",
      security: "https://b.example/debian-security",
    });
    expect(await findOwnMirrors("http://a.example/debian/\n")).toMatchObject({ security: "http://a.example/debian-security" });
    await expect(findOwnMirrors("http://a.example/ubuntu/\n")).rejects.toThrow("names no mirror");
  });

  it("refuses files that no host could take", async () => {
    const shop = new Workshop({ "gnb.yaml": `${specHead()}files: [{path: /etc, source: site}]`, "site/sudoers": "" });
    await expect(shop.build("gnb.yaml")).rejects.toThrow("must not be /etc/sudoers");
    symlinkSync(".", shop.path("site/again"));
    await expect(shop.build("gnb.yaml")).rejects.toThrow("a link to a folder above it");
    shop.write({ "gnb.yaml": `${specHead()}files: [{path: /a, content: x}, {path: /a/b, content: x}]` });
    await expect(shop.build("gnb.yaml")).rejects.toThrow("/a is a file, and the folder of /a/b");
    shop.write({ "gnb.yaml": specHead().replace("amd64", "arm64") });
    await expect(shop.build("gnb.yaml")).rejects.toThrow("gnb is for arm64");
  });
});

describe("a built bundle", () => {
  it.skipIf(!hasKeygen)("is verified once enough keys have signed, also one that ssh-keygen used elsewhere", async () => {
    const shop = new Workshop(site);
    shop.write({ signers: shop.makeKey("ada") + shop.makeKey("bob") });
    const archive = await shop.build("gnb.yaml");
    const verify = () => shop.aether(`bundle verify ${archive} --signers ./signers --threshold 2`);
    expect(await verify()).toMatchObject({ code: 4, err: expect.stringContaining("is not signed") as string });
    for (const _ of [1, 2]) await shop.aether(`bundle sign ${archive} --key ./ada`);
    expect((await verify()).err).toContain("has 1 of the 2 signatures");
    execFileSync(
      "sh",
      ["-c", `tar -xf ${archive} index.json && ssh-keygen -q -Y sign -n aether-bundle -f bob index.json launcher`],
      {
        cwd: shop.folder,
      },
    );
    expect((await shop.aether(`bundle sign ${archive} --signature ./launcher.sig`)).code).toBe(4);
    const folder = await withBundle(archive, (source) => writeToFolder(shop.path("depot"), source));
    for (const path of [archive, folder]) await shop.aether(`bundle sign ${path} --signature ./index.json.sig`);
    expect((await verify()).out).toContain("gnb 1.0 is signed by ada, bob");
    expect((await shop.aether(`bundle inspect ${folder}`)).out.match(/^signature SHA256:\S+$/gm)).toHaveLength(2);
    const bytes = readFileSync(archive);
    bytes.writeUInt8(bytes.readUInt8(100_000) ^ 1, 100_000);
    shop.write({ "gnb-1.0.role": bytes });
    expect(await verify()).toMatchObject({ code: 4, err: expect.stringContaining("opt/site/data/noise is damaged") as string });
  });

  it("is patched into a later one, whose SBOM and diff show the change", async () => {
    const shop = new Workshop({ ...site, better: "better\n" });
    const archive = await shop.build("gnb.yaml");
    const patch = (path: string, version: string) =>
      shop.aether(`bundle patch ${archive} --replace ${path}=./better --new-version ${version} --to ./`);
    expect((await patch("site/run", "1.0.1")).err).toContain("did you mean /opt/site/run?");
    expect((await patch("/opt/site/run", "0.9")).err).toContain("hosts need more than 1000000000");
    expect((await patch("/opt/site/run", "1.0.1")).out).toContain("sequence 1000001000");
    expect((await readComponent(shop.path("gnb-1.0.1.role"), "files")).contents["opt/site/run"]).toBe("better\n");
    expect((await shop.aether("bundle inspect ./gnb-1.0.1.role")).out).toContain("patch of  sha256:");
    expect((await shop.aether("bundle inspect ./gnb-1.0.1.role --sbom")).out).toContain(digestOf("better\n").slice(7));
    expect((await shop.aether(`bundle diff ${archive} ./gnb-1.0.1.role`)).out).toMatch(
      /^~ version "1.0" → "1.0.1"\n~ sequence .*\n~ files\/opt\/site\/run \w{12} → \w{12}\n2 new blobs, /,
    );
    expect((await shop.aether(`bundle diff ${archive} ${archive}`)).out).toBe("they are the same bundle\n");
  });

  it.each([
    ["./gnb.yaml", 4, "is not a role bundle"],
    ["./site", 4, "has no index.json"],
    ["./stick", 4, "to list them: ls -d "],
    ["./nothing", 3, "there is no file"],
  ])("is not mistaken for %s", async (path, code, why) => {
    expect(await new Workshop({ ...site, "stick/bundles/gnb/1/index.json": "" }).aether(`bundle inspect ${path}`)).toMatchObject({
      code,
      err: expect.stringContaining(why) as string,
    });
  });
});

describe("the manual", () => {
  it("has valid examples of four roles", async () => {
    const roles = await readSpecFiles(join(docs, "examples/roles"));
    expect(roles.map(({ name }) => name)).toEqual(["all-in-one", "gnb", "management", "sdcore"]);
  });

  it("names every key of a spec", () => {
    const page = readFileSync(join(docs, "reference/role-bundle-spec.md"), "utf8");
    const listKeys = (fields: Fields = {}): string[] =>
      Object.entries(fields).flatMap(([key, { keys }]) => [key, ...listKeys(keys)]);
    expect(listKeys(specSections).filter((key) => !page.includes(`\`${key}\``))).toEqual([]);
  });
});
