/** From a folder or archive on the user's computer to the working folder. The archives come from tar(1) and Python. */
import { execFileSync, spawnSync } from "node:child_process";
import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import { zstdCompressSync } from "node:zlib";
import { tagOfFile } from "@aether/core/internal/workloads/artifact/names";
import { parseWorkloadFile } from "@aether/core/internal/workloads/file/parse";
import { toSpec } from "@aether/core/internal/workloads/file/to-spec";
import { EntryGuard, unpackLimits, type Entry } from "@aether/node/internal/agent/workloads/archive/entries";
import { readArchive } from "@aether/node/internal/agent/workloads/archive/read";
import { unpack } from "@aether/node/internal/agent/workloads/archive/unpack";
import { afterAll, describe, expect, it } from "vitest";
import type { Failure } from "../../base/terminal/failure.ts";
import { readWorkloadFile } from "../workload/file.ts";
import { checkLocalArtifact } from "../workload/pin.ts";
import { withPackedFolder } from "./pack.ts";
import { expectRunnable } from "./runnable.ts";

const top = mkdtempSync(join(tmpdir(), "aether-folders-"));
afterAll(() => rmSync(top, { recursive: true }));

/** What begins with "#!" is executable. */
function folderOf(files: Record<string, string | Buffer> = {}): string {
  const folder = mkdtempSync(join(top, "f"));
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), content, { mode: String(content).startsWith("#!") ? 0o755 : 0o644 });
  }
  return folder;
}
const sh = (script: string, cwd: string): string => execFileSync("sh", ["-ec", script], { cwd, encoding: "utf8" });
const packed = (folder: string) => withPackedFolder(folder, async (file) => readFileSync(file));
const listed = async (folder: string) =>
  execFileSync("tar", ["t"], { input: await packed(folder), encoding: "utf8" })
    .trim()
    .split("\n");

describe("a folder", () => {
  it("has the same bytes whatever its times, umask and order, and others after a change", async () => {
    const one = folderOf({ a: "1", "b/c": "2" });
    const other = folderOf({ "b/c": "2", a: "1" });
    utimesSync(join(other, "a"), 1, 1);
    chmodSync(join(other, "b/c"), 0o600);
    expect(await packed(one)).toEqual(await packed(other));
    chmodSync(join(other, "a"), 0o700);
    expect(await packed(one)).not.toEqual(await packed(other));
  });

  it("leaves out .git, .env and what its ignore files name", async () => {
    const names =
      ".git/HEAD .env .env.local .env.example a.log A.LOG build/x lib/build/x lib/b.log lib/keep.log lib/tmp/c lib/tmp/c.log tmp/c";
    const folder = folderOf({
      ...Object.fromEntries(names.split(" ").map((name) => [name, "x"])),
      ".aetherignore": Buffer.from("\uFEFF# note\r\n*.log\r\n/build\r\ntmp/\r\n!.env.example\r\n", "utf16le"),
      "lib/.aetherignore": "!keep.log\n!tmp",
    });
    expect((await listed(folder)).join(" ")).toBe(".env.example A.LOG lib lib/build lib/build/x lib/keep.log lib/tmp lib/tmp/c");
  });

  const privateKey = "-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----\n";

  it.each([
    ["secrets/tls.key", privateKey],
    ["account.json", JSON.stringify({ private_key: privateKey })],
    ["production.env", "PASSWORD=hunter2"],
    [".pgpass", "*:*:*:*:hunter2"],
  ])("is refused while it has %s, which git ignores", async (path, content) => {
    const folder = folderOf({ "app.py": "pass", [path]: content, ".gitignore": path });
    sh("git init -q", folder);
    await expect(packed(folder)).rejects.toThrow(`git ignores ${path}, which holds a secret`);
    writeFileSync(join(folder, ".aetherignore"), path);
    expect(await listed(folder)).not.toContain(path);
  });

  it("keeps what git ignores if that is no secret or a library's, and a key that git would commit", async () => {
    const files = { "dist/ca.pem": "-----BEGIN CERTIFICATE-----", "node_modules/a/test.key": privateKey, "test.key": privateKey };
    const folder = folderOf({ ...files, ".gitignore": "dist\nnode_modules" });
    sh("git init -q", folder);
    expect(await listed(folder)).toEqual(expect.arrayContaining(Object.keys(files)));
  });

  it("keeps a key of a submodule, and has only what git would commit when it is packed as a commit", async () => {
    const folder = folderOf({ "app.py": "pass", "lib/test.key": privateKey, "a.pyc": "x", ".gitignore": "*.pyc" });
    sh("git init -q; git -C lib init -q", folder);
    expect(await listed(folder)).toEqual(expect.arrayContaining(["lib/test.key", "a.pyc"]));
    const committed = await withPackedFolder(folder, async (_file, entries) => entries.map(({ path }) => path), true);
    expect(committed).toContain("app.py");
    expect(committed).not.toContain("a.pyc");
  });

  it("is named as the folder is", () => {
    expect(tagOfFile("api.folder.tar")).toEqual({ name: "api", version: undefined });
  });

  it("is refused when it is empty, or a link leads out", async () => {
    const folder = folderOf({ ".env": "A=1" });
    await expect(packed(folder)).rejects.toThrow("it has no files");
    symlinkSync("/usr/bin/python3", join(folder, "python"));
    await expect(packed(folder)).rejects.toThrow('has the link "python", which leads out of the folder');
  });
});

describe("unpacking", () => {
  const long = `${"lông/".repeat(40)}name`;
  const source = folderOf({ "bin/start": "#!/bin/sh\n", [long]: "text", empty: "", big: Buffer.alloc(300_000, "big") });
  sh("mkdir nothing; ln -s ../empty bin/link; ln big twin", source);
  const hasPython = spawnSync("python3", ["-V"]).status === 0;
  const tree = (folder: string): string =>
    sh(String.raw`find . -mindepth 1 -printf '%p %y %l\n' | sort; cat big twin | cksum`, folder);

  it.each(["folder", "tar", "tar.gz", "tar.zst"])("a %s gives the tree back", async (kind) => {
    const file = join(folderOf(), "a");
    const folder = folderOf();
    const tar =
      kind === "folder" ? await packed(source) : execFileSync("tar", [kind === "tar.gz" ? "cz" : "c", "."], { cwd: source });
    writeFileSync(file, kind === "tar.zst" ? zstdCompressSync(tar) : tar);
    await unpack(file, folder);
    expect([tree(folder), statSync(join(folder, "bin/start")).mode & 0o7777]).toEqual([tree(source), 0o755]);
  });

  it("a file that was appended again has its newer content and mode", async () => {
    const from = folderOf({ twice: "a longer first text" });
    const folder = folderOf();
    sh("tar cf a.tar twice; echo second >twice; chmod 755 twice; tar rf a.tar twice", from);
    await unpack(join(from, "a.tar"), folder);
    expect(sh("cat twice; stat -c %a twice", folder).trim()).toBe("second\n755");
  });

  it.skipIf(!hasPython)("a zip gives its files and modes (skipped without python3)", async () => {
    const file = join(folderOf(), "a.zip");
    const folder = folderOf();
    sh(`python3 -m zipfile -c ${file} *`, source);
    await unpack(file, folder);
    expect([readFileSync(join(folder, long), "utf8"), statSync(join(folder, "bin/start")).mode & 0o777]).toEqual(["text", 0o755]);
  });

  it("a tar that is cut between two files is refused, unless the cluster has it already", async () => {
    const from = folderOf({ first: "1", second: "2" });
    sh("tar c first second | head -c 1024 >cut.tar", from);
    await expect(readArchive(join(from, "cut.tar"), async () => {})).rejects.toThrow("it ends too early");
    const folder = folderOf();
    await unpack(join(from, "cut.tar"), folder);
    expect(sh("ls", folder)).toBe("first\n");
  });

  it.each(["c", "cz"])("refuses an archive of tar %s that is cut short, or too large", async (mode) => {
    const file = join(folderOf(), "a");
    const whole = execFileSync("tar", [mode, "big"], { cwd: source });
    writeFileSync(file, whole.subarray(0, whole.length / 2));
    await expect(unpack(file, folderOf())).rejects.toThrow("is damaged");
    await expect(readArchive(file, async () => {})).rejects.toThrow("is damaged");
    writeFileSync(file, whole);
    await expect(readArchive(file, async () => {}, { limits: { ...unpackLimits, bytes: 1_000 } })).rejects.toThrow(
      "unpacks to more than",
    );
  });

  it.each([
    ["file /etc/x", "leads out"],
    ["file a/../../x", "leads out"],
    ["link a/b ../../x", "leads out"],
    ["link a /etc", "leads out"],
    ["link a .; link b a/..", "leads out"],
    ["link a b; file a/x", "lies below a link"],
    ["file a/x; link a/b x; file a/b/c", "lies below a link"],
    ["link a b; file a", "of the same path"],
    ["file a/x; link a b", "of the same path"],
    ["hard_link a ../x", "names no earlier file"],
    ["special_file a", "no file, folder or link"],
    [`file ${"a".repeat(256)}`, "longer than"],
    ["file a; file b; file c; file d; file e", "more than 4 entries"],
  ])("refuses %s", (entries, why) => {
    const guard = new EntryGuard({ ...unpackLimits, entries: 4 });
    const admit = ([type = "", path = "", target = ""]: string[]) =>
      guard.admit({ type: type.replace("_", " ") as Entry["type"], path, target, mode: 0, bytes: 0 });
    expect(() => entries.split("; ").map((entry) => admit(entry.split(" ")))).toThrow(why);
  });
});

function templateOf(text: string, name: string) {
  const parsed = parseWorkloadFile(`artifact = "./${name}"\n${text}`, { env: {}, isFile: () => true, readText: () => "" }, "a");
  if ("errors" in parsed) throw new Error(parsed.errors[0]?.message);
  return toSpec(parsed.ok.file, { artifact: { digest: "", name } }).template;
}

it.each([
  ["app.tar.gz", 'command = "bin/start"', true],
  ["app.zip", 'command = ["node", "server.js"]', true],
  ["app.war", 'command = "bin/start"\nunpack = true', true],
  ["app.folder.tar", 'command = "tar c ."', true],
  ["app.jar", 'command = "bin/start"', undefined],
  ["app.tar.gz", 'command = "tar xzf app.tar.gz && bin/start"', undefined],
  ["app.zip", 'command = "unzip a* && bin/start"', undefined],
  ["app.zip", 'command = ["python3", "app.zip"]', undefined],
  ["app.zip", 'command = "python3 -m app"\nenvironment.PYTHONPATH = "app.zip"', undefined],
  ["app.tgz", 'command = "sh run.sh"\nfiles = [{ path = "run.sh", content = "tar xf app*" }]', undefined],
  ["app.tar", 'command = "bin/start"\nunpack = false', undefined],
])("%s with %j is unpacked: %s", (name, text, unpacks) => {
  expect(templateOf(text, name).unpack).toBe(unpacks);
});

describe("what cannot run", () => {
  const elf = (machine: number) =>
    Buffer.from(`\u007FELF\u0002\u0001${"\0".repeat(12)}${String.fromCodePoint(machine)}\0`, "latin1");
  const folder = folderOf({
    "api/start": "#!/bin/sh\n",
    "api/dos": "#!/usr/bin/env bash\r\n",
    "api/plain": "echo\n",
    "dos.sh": "#!/bin/sh\r\necho\r\n",
    "dos.pl": "#!/usr/bin/perl -w\r\n",
    "a.jar": "PK\u0003\u0004",
    "a.zip": "PK\u0003\u0004",
    mac: Buffer.from("cffaedfe0c000001", "hex"),
    "a.exe": "MZ\0\0",
    arm: elf(183),
    x64: elf(62),
  });
  sh("tar czf a.tar.gz api; cp a.tar.gz nameless", folder);
  async function verdict(text: string): Promise<string> {
    const file = join(folder, "a.toml");
    writeFileSync(file, text);
    return readWorkloadFile(file, undefined, {})
      .then(checkLocalArtifact)
      .then(
        () => "runs",
        ({ message, hint }: Failure) => `${message}; ${hint}`,
      );
  }

  it.each([
    ["api", "", "./api is a folder, and no command"],
    ["api", 'command = ["./start"]', "runs"],
    ["api", 'command = "exec ./dos --now"', "dos has Windows line ends"],
    ["api", 'command = ["${instance:folder}/plain"]', "plain in the artifact is not executable; run chmod +x"],
    ["api", 'command = ["venv/bin/x"]\ninit.command = "make"', "runs"],
    ["a.tar.gz", "", "a.tar.gz is an archive, and no command says what in it to run; for example"],
    ["a.tar.gz", 'command = "./start"', "did you mean api/start?"],
    ["a.tar.gz", 'command = "api/start"', "runs"],
    ["a.tar.gz", 'command = ["sh", "plain"]', "did you mean api/plain?"],
    ["a.tar.gz", 'command = "exec python3 plain --now"', "did you mean api/plain?"],
    ["a.tar.gz", 'command = ["node", "api/plain"]', "runs"],
    ["a.tar.gz", 'command = ["node", "api"]', "runs"],
    ["a.tar.gz", 'command = ["cat", "plain"]', "runs"],
    ["a.tar.gz", 'command = ["sh", "plain"]\ninit.command = "cp api/plain ."', "runs"],
    ["nameless", "", "add unpack = true"],
    ["a.zip", 'command = "x"', "cannot unpack a.zip: it is damaged"],
    ["a.jar", "", "runs"],
    ["dos.sh", "", "dos2unix dos.sh"],
    ["dos.pl", "", "runs"],
    ["mac", "", "a program for macOS"],
    ["a.exe", "", "a program for Windows"],
    [
      "a.jar",
      'files = [{ path = "a", source = "./api" }]',
      './api is a folder\n    name one text file, or ship the folder: artifact = "./api"',
    ],
  ])("./%s with %j: %s", async (artifact, rest, words) => {
    expect(await verdict(`artifact = "./${artifact}"\n${rest}`)).toContain(words);
  });

  it("a program is refused only when no node has its processor", async () => {
    const check = (file: string, present: string[] | null) =>
      expectRunnable(templateOf("", basename(file)), join(folder, file), async () => present);
    await expect(check("arm", ["x64"])).rejects.toThrow("arm is built for arm64, and the nodes of its pool have amd64");
    const onlyOn = await Promise.all([check("x64", ["x64"]), check("arm", ["x64", "arm64"]), check("arm", null)]);
    expect(onlyOn).toEqual([undefined, ["arm64"], undefined]);
  });
});
