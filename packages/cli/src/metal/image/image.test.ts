import { execFileSync, spawnSync } from "node:child_process";
import {
  existsSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { zstdDecompressSync } from "node:zlib";
import { afterAll, describe, expect, it } from "vitest";
import { cached, cacheFolder } from "../../base/tools/cache.ts";
import { sourcesFrom } from "./debian.ts";
import { packInitramfs } from "./initramfs.ts";
import { requirePrograms, runProgram } from "../../base/tools/programs.ts";
import { withoutSymbols } from "./tools.ts";

const folder = mkdtempSync(join(tmpdir(), "aether-image-"));
const lacks = (program: string): boolean => spawnSync("sh", ["-c", `command -v ${program}`]).status !== 0;
afterAll(() => rmSync(folder, { recursive: true }));

it("packages come from this computer's mirrors of Debian, and from no other of its sources", () => {
  const others = "https://vendor.example/linux/debian/ stable\nhttp://mirror.example/ubuntu/ main\n";
  const sources = sourcesFrom(`${others}http://b.example/debian-security/ main\nhttp://a.example/debian/ main\n`);
  expect(sources.match(/http\S+ \S+/g)).toEqual([
    "http://a.example/debian bookworm",
    "http://a.example/debian bookworm-updates",
    "http://b.example/debian-security bookworm-security",
  ]);
  expect(() => sourcesFrom(others)).toThrow("does not use Debian's archive");
});

describe("the cache", () => {
  it("makes a part once, also for two commands at a time", async () => {
    let made = 0;
    const get = () => cached(folder, "once", ["a"], (temporary) => writeFile(join(temporary, "part"), `${++made}`));
    const [first, second] = await Promise.all([get(), get()]);
    expect([second, made, readFileSync(join(first, "part"), "utf8")]).toEqual([first, 1, "1"]);
  });

  it("keeps nothing of a build that failed", async () => {
    const failing = cached(folder, "failed", [], (temporary) =>
      writeFile(join(temporary, "half"), "").then(() => Promise.reject(new Error("full"))),
    );
    await expect(failing).rejects.toThrow("full");
    expect(readdirSync(await cached(folder, "failed", [], async () => undefined))).toEqual([]);
  });

  it("keeps the three that were used last", async () => {
    const folders: string[] = [];
    for (const [at, input] of ["a", "b", "c", "a", "d"].entries()) {
      folders.push(await cached(folder, "old", input, async () => undefined));
      utimesSync(folders[at] ?? "", at, at);
    }
    expect(folders.map((one) => existsSync(one))).toEqual([true, false, true, true, true]);
  });

  it("lies where XDG_CACHE_HOME says, unless that is relative", () => {
    expect(cacheFolder({ XDG_CACHE_HOME: "/var/cache" })).toBe("/var/cache/aether/images");
    expect(cacheFolder({ XDG_CACHE_HOME: "cache" })).toBe(cacheFolder({}));
  });
});

describe.skipIf(process.arch !== "x64")("programs", () => {
  it("that are missing are named together, with the line that installs them", () => {
    const needs = { sh: "dash", mformat: "mtools", mcopy: "mtools", [join(folder, "firmware")]: "ovmf" };
    writeFileSync(join(folder, "sh"), "");
    expect(() => requirePrograms(needs, folder)).toThrow(
      expect.objectContaining({
        message: `this computer lacks mformat, mcopy, ${folder}/firmware`,
        hint: expect.stringMatching(/apt-get install --no-install-recommends mtools ovmf$/),
      }),
    );
  });

  it("that fail are quoted, without their escapes", async () => {
    await expect(runProgram(["sh", "-c", String.raw`printf 'E: \033[2Jno space' >&2; exit 1`])).rejects.toThrow(
      "sh failed:\n  E: \\u001b[2Jno space",
    );
  });

  it("still run without their symbols", () => {
    const bytes = withoutSymbols(readFileSync("/bin/sh"));
    writeFileSync(join(folder, "stripped"), bytes, { mode: 0o755 });
    expect(bytes.length).toBeLessThan(statSync("/bin/sh").size);
    expect(execFileSync(join(folder, "stripped"), ["-c", "echo ran"], { encoding: "utf8" })).toBe("ran\n");
  });
});

it.skipIf(lacks("bsdtar"))("an initramfs is an archive that libarchive unpacks", async () => {
  const packed = await packInitramfs({
    "a/b/odd": { bytes: "123", executable: true },
    "a/link": { link: "b/odd" },
    ü: { bytes: "é" },
  });
  const cwd = mkdtempSync(join(folder, "root"));
  execFileSync("bsdtar", ["-xpf", "-"], { cwd, input: zstdDecompressSync(packed), env: { ...process.env, LC_ALL: "C.UTF-8" } });
  expect([
    readlinkSync(join(cwd, "a/link")),
    readFileSync(join(cwd, "a/link"), "utf8"),
    readFileSync(join(cwd, "ü"), "utf8"),
  ]).toEqual(["b/odd", "123", "é"]);
  expect(["a/b", "a/b/odd", "ü"].map((path) => statSync(join(cwd, path)).mode & 0o777)).toEqual([0o755, 0o755, 0o644]);
});
