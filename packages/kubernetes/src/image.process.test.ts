/** The image as `npm run package` makes it. Its programs run with its layer as their root, so nothing of this computer helps them. */
import { execFileSync, spawnSync } from "node:child_process";
import { hash } from "node:crypto";
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { findMissingTool, makeImage } from "../../../packaging/image.ts";

interface Descriptor {
  readonly digest: string;
  readonly size: number;
}
interface Config {
  readonly config: { readonly Entrypoint: readonly string[]; readonly User: string };
  readonly rootfs: { readonly diff_ids: readonly string[] };
}

const digestOf = (bytes: Buffer): string => `sha256:${hash("sha256", bytes)}`;
const parse = <T>(bytes: Buffer): T => JSON.parse(bytes.toString()) as T;

describe.skipIf(process.getuid?.() !== 0 || findMissingTool() !== undefined)("the image", { timeout: 300_000 }, () => {
  let folder: string;
  let config: Config["config"];
  const read = (name: string): Buffer => readFileSync(join(folder, name));
  const readBlob = ({ digest, size }: Descriptor): Buffer => {
    const bytes = read(`blobs/${digest.replace(":", "/")}`);
    expect([digestOf(bytes), bytes.length]).toEqual([digest, size]);
    return bytes;
  };
  const run = (user: string, ...words: readonly string[]) =>
    spawnSync("/usr/sbin/chroot", [`--userspec=${user}`, join(folder, "root"), ...words], {
      encoding: "utf8",
      env: { PATH: "/usr/bin", EXT2FS_NO_MTAB_OK: "1" },
    });

  beforeAll(() => {
    folder = mkdtempSync(join(tmpdir(), "aether-image-"));
    makeImage(join(import.meta.dirname, "../../.."), "1.2.3", join(folder, "image.tar"), 1);
    execFileSync("tar", ["-xf", "image.tar"], { cwd: folder });
    const [entry] = parse<{ manifests: [Descriptor] }>(read("index.json")).manifests;
    const manifest = parse<{ config: Descriptor; layers: [Descriptor] }>(readBlob(entry));
    const whole = parse<Config>(readBlob(manifest.config));
    const layer = gunzipSync(readBlob(manifest.layers[0]));
    expect(whole.rootfs.diff_ids).toEqual([digestOf(layer)]);
    config = whole.config;
    mkdirSync(join(folder, "root"));
    execFileSync("tar", ["-xC", join(folder, "root")], { input: layer });
  }, 300_000);
  afterAll(() => rmSync(folder, { recursive: true, force: true }));

  it("names the same layer for containerd and for Docker", () => {
    const name = "localhost/aether-kubernetes:1.2.3";
    const [entry] = parse<{ manifests: [Descriptor] }>(read("index.json")).manifests;
    const [{ RepoTags, Layers }] = parse<[{ RepoTags: string[]; Layers: [string] }]>(read("manifest.json"));
    expect([entry, RepoTags]).toMatchObject([{ annotations: { "io.containerd.image.name": name } }, [name]]);
    expect(parse(readBlob(entry))).toMatchObject({ layers: [{ digest: digestOf(read(Layers[0])) }] });
  });

  it.for(["operator", "csi"])("runs %s as its own user", (command) => {
    const stdout = expect.stringContaining(`usage: aether-kubernetes ${command}`);
    expect(run(config.User, ...config.Entrypoint, command, "--help")).toMatchObject({ status: 0, stdout });
  });

  it.for(["mke2fs -q -t ext4 /disk 16M", "e2fsck -fp /disk", "resize2fs /disk 32M", "mount --version", "umount --version"])(
    "runs %s",
    (command) => {
      expect(run("0:0", ...command.split(" "))).toMatchObject({ status: 0 });
    },
  );
});
