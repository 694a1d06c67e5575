import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { zstdCompressSync } from "node:zlib";
import { parseRoleIndex } from "@aether/core/internal/bundles/format/parse-index";
import { digestOf } from "@aether/core/internal/identity/signature/subject";
import { makeKey } from "@aether/core/internal/identity/signature/testing/keys";
import { describe, expect, it, onTestFinished } from "vitest";
import { blobEntry } from "./layout.ts";
import { openBundle } from "./open.ts";
import { makeTestBundle } from "./testing/test-bundle.ts";
import { verifyIndex } from "./trust.ts";
import { BadBundle, chunkBytes, verifiedContent } from "./verified.ts";
import { writeSynced } from "./write-synced.ts";
import { writeArchive, writeToFolder } from "./write.ts";

const ada = makeKey("ada");
const bob = makeKey("bob");
const files = { empty: "", noise: randomBytes(700), text: "a line\n".repeat(500) };
const bundle = makeTestBundle({ components: [{ kind: "files", files }], signWith: ada });
const policy = { signers: [ada.signer, bob.signer], threshold: 1 };

function scratch(): string {
  const folder = mkdtempSync(join(tmpdir(), "aether-role-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

async function written(): Promise<string> {
  const path = join(scratch(), "gnb.role");
  await writeArchive(path, bundle);
  return path;
}

/** As a launcher does. */
async function readAll(path: string): Promise<readonly Buffer[]> {
  const source = await openBundle(path);
  try {
    const untrusted = verifyIndex(source, policy, 0);
    if (untrusted !== null) throw new BadBundle(untrusted);
    const { launcher, sbom, components } = source.index;
    const all = [launcher, sbom, ...components.flatMap((one) => one.files)];
    return (await Promise.all(all.map((file) => buffer(verifiedContent(source, file))))).slice(2);
  } finally {
    await source.close();
  }
}

describe("an archive", () => {
  it("gives back its files, and tar finds the index first", async () => {
    const path = await written();
    expect(await readAll(path)).toEqual(Object.values(files).map((content) => Buffer.from(content)));
    expect(execFileSync("tar", ["-tf", path]).toString()).toMatch(
      /^index.json\nsignatures\/1.sig\nlauncher.tar.gz\nblobs\/sha256\//,
    );
  });

  it("gives back files of several chunks", async () => {
    const large = { noise: randomBytes(2 * chunkBytes + 1), text: Buffer.from(randomBytes(2 * chunkBytes).toString("hex")) };
    const path = join(scratch(), "gnb.role");
    await writeArchive(path, makeTestBundle({ components: [{ kind: "files", files: large }], signWith: ada }));
    expect((await readAll(path)).map((content) => digestOf(content))).toEqual([digestOf(large.noise), digestOf(large.text)]);
  });

  it("is refused with a changed byte in any header or entry, and when it is cut", async () => {
    const path = await written();
    const whole = readFileSync(path);
    const places = Array.from({ length: whole.length / 512 }, (_, block) => block * 512 + 3).filter((at) => whole[at] !== 0);
    expect(places.length).toBeGreaterThan(12);
    for (const at of places) {
      writeFileSync(path, whole.with(at, (whole[at] ?? 0) ^ 1));
      await expect(readAll(path), `byte ${at}`).rejects.toThrow(BadBundle);
    }
    writeFileSync(path, whole.subarray(0, -1_500));
    await expect(readAll(path)).rejects.toThrow("ends too early");
  });

  it("is refused with a second launcher, which tar would unpack over the first", async () => {
    const path = await written();
    writeFileSync(join(path, "../launcher.tar.gz"), "b launcher");
    execFileSync("tar", ["-rf", path, "-C", join(path, ".."), "launcher.tar.gz"]);
    await expect(openBundle(path)).rejects.toThrow('does not name the entry "launcher.tar.gz"');
  });

  it("is not written from a damaged blob, and leaves nothing", async () => {
    const folder = scratch();
    const damaged = makeTestBundle();
    damaged.blobs.set(damaged.index.launcher.digest, Buffer.from("b launcher"));
    await expect(writeArchive(join(folder, "gnb.role"), damaged)).rejects.toThrow(BadBundle);
    expect(readdirSync(folder)).toEqual([]);
  });
});

it("a sync that fails in the middle of a file ends its write", async () => {
  const chunks = Array<Buffer>(100).fill(Buffer.alloc(chunkBytes));
  // Linux takes writes to /dev/null, and refuses to sync it. The last sync of a file is an fsync.
  await expect(writeSynced("/dev/null", chunks)).rejects.toThrow("EINVAL: invalid argument, fdatasync");
});

it("a blob that unpacks to more than its file's size yields none of the excess", async () => {
  const bomb = zstdCompressSync(Buffer.alloc(8 << 20));
  const source = makeTestBundle({ launcher: bomb });
  const file = { name: "small", digest: digestOf("x"), bytes: 1, zstd: source.index.launcher };
  await expect(verifiedContent(source, file).next()).rejects.toThrow("does not have the 1 bytes");
});

it("a depot's folder shares blobs, mends damaged ones, and keeps one bundle for a sequence", async () => {
  const depot = scratch();
  const first = await writeToFolder(depot, bundle);
  const launcher = join(depot, blobEntry(bundle.index.launcher));
  const noise = join(depot, blobEntry({ digest: digestOf(files.noise) }));
  const { ino } = statSync(launcher);
  writeFileSync(noise, Buffer.alloc(700));
  await expect(readAll(first)).rejects.toThrow("noise is damaged");
  await writeToFolder(depot, makeTestBundle({ role: "core", components: [{ kind: "files", files }] }));
  expect([statSync(launcher).ino, (await readAll(first))[1]]).toEqual([ino, files.noise]);
  await expect(writeToFolder(depot, makeTestBundle())).rejects.toThrow("holds another bundle of gnb");
});

it("an index needs enough different signers, in the namespace of role bundles", () => {
  const two = { ...policy, threshold: 2 };
  expect(verifyIndex(makeTestBundle({ signWith: [ada, bob] }), two, 0)).toBeNull();
  expect(verifyIndex(makeTestBundle({ signWith: [ada, ada] }), two, 0)).toContain("has 1 of the 2 signatures");
  expect(verifyIndex(makeTestBundle(), policy, 0)).toContain("is not signed");
  expect(verifyIndex(makeTestBundle({ signWith: makeKey("eve") }), policy, 0)).toContain("not among the signers");
  const elsewhere = ada.sign("aether-release", Buffer.from(bundle.indexBytes).toString());
  expect(verifyIndex({ ...bundle, signatures: [elsewhere] }, policy, 0)).toContain("another namespace");
});

const component = (kind: string, ...names: string[]) => ({
  kind,
  settings: {},
  files: names.map((name) => ({ ...bundle.index.sbom, name })),
});

it.each([
  [{ format: 2 }, "needs a newer Aether"],
  [{ role: "../etc" }, "role must be"],
  [{ sequence: 1.5 }, "sequence must be"],
  [{ more: 1 }, "more is not a known key"],
  [{ components: [component("files", "a/../../b")] }, "relative path"],
  [{ components: [component("files", "/etc/a")] }, "relative path"],
  [{ components: [component("files", "a", "a")] }, "repeats a"],
  [{ components: [component("files"), component("debs")] }, "order of installation"],
  [{ sbom: { ...bundle.index.launcher, bytes: 1 } }, "two sizes"],
])("an index with %j is refused", (change, why) => {
  expect(parseRoleIndex(Buffer.from(JSON.stringify({ ...bundle.index, ...change })))).toContain(why);
});
