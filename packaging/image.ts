/**
 * The image of `aether-kubernetes`, as an OCI archive (github.com/opencontainers/image-spec, image-layout.md). No engine and no registry is
 * asked: it holds Node, the program, and this computer's own libraries and disk tools. So it is for this computer's processor.
 */
import { execFileSync, spawnSync } from "node:child_process";
import { hash } from "node:crypto";
import { cpSync, existsSync, mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { gzipSync } from "node:zlib";
import { nodeOf, type Arch } from "./platform.ts";

/** What the CSI driver runs. Debian's packages mount and e2fsprogs have them. */
const diskTools = ["/bin/mount", "/bin/umount", "/sbin/mke2fs", "/sbin/e2fsck", "/sbin/resize2fs"];
/** Flags with which tar makes the same bytes of the same files. */
export const reproducible = ["--sort=name", "--mtime=@0", "--owner=0", "--group=0", "--numeric-owner", "--mode=u+rw,go=rX"];
export const imageArch = process.arch === "arm64" ? "arm64" : "amd64";
export const findMissingTool = (): string | undefined => diskTools.find((path) => !existsSync(path));

/** `level`: of gzip. The image is called localhost/aether-kubernetes:VERSION. */
export function makeImage(root: string, version: string, file: string, level: number): void {
  const config = { Entrypoint: ["/usr/bin/node", "/app/aether-kubernetes.js"], User: "65532:65532", Env: ["PATH=/usr/bin"] };
  writeOciArchive(file, { name: `localhost/aether-kubernetes:${version}`, config, level }, (folder) => fillImage(root, folder));
}

/** Writes the image's files into the folder. */
export function fillImage(root: string, folder: string): void {
  const node = nodeOf(root, process.arch as Arch);
  const copied = copyPrograms(folder, [node, ...diskTools]);
  cpSync("/etc/mke2fs.conf", join(folder, "etc/mke2fs.conf"));
  cpSync(join(root, "packages/kubernetes/dist"), join(folder, "app"), { recursive: true });
  writeFileSync(join(folder, "app/package.json"), '{ "type": "module" }\n');
  cpSync(join(root, "LICENSE"), join(folder, "app/LICENSE"));
  cpSync(join(node, "../../LICENSE"), join(folder, "usr/share/doc/node/copyright"));
  copyNotices(folder, copied);
}

/** To usr/bin of the folder, and the libraries that they load to their own paths in it. Returns the paths of the originals. */
export function copyPrograms(folder: string, programs: readonly string[]): readonly string[] {
  const listings = programs.map((program) => spawnSync("ldd", [program], { encoding: "utf8" }).stdout).join("");
  const libraries = [...new Set(listings.match(/\/\S+(?= \(0x)/g))];
  // Read and written, so that no link and no setuid bit comes along.
  const copy = (from: string, to: string): void => {
    mkdirSync(join(folder, to, ".."), { recursive: true });
    writeFileSync(join(folder, to), readFileSync(from), { mode: 0o755 });
  };
  for (const program of programs) copy(program, `usr/bin/${basename(program)}`);
  for (const library of libraries) copy(library, library);
  return [...programs, ...libraries];
}

/** The licences of the Debian packages that the files are from, and the source packages that these were built from. */
function copyNotices(folder: string, files: readonly string[]): void {
  const query = (...words: string[]): string => spawnSync("dpkg-query", words, { encoding: "utf8" }).stdout ?? "";
  const owners = query("--search", ...files, ...files.map((file) => realpathSync(file)));
  const packages = [...new Set(owners.match(/^[\w.+-]+(?=:)/gm))].toSorted();
  if (packages.length === 0) return;
  for (const path of [...packages.map((name) => `/usr/share/doc/${name}/copyright`), "/usr/share/common-licenses"])
    if (existsSync(path)) cpSync(path, join(folder, path), { recursive: true, dereference: true });
  const sources = query("--show", "--showformat=${Package} from ${source:Package} ${source:Version}\n", ...packages);
  writeFileSync(join(folder, "usr/share/doc/SOURCES"), sources);
}

interface ImageFacts {
  readonly name: string;
  readonly config: object;
  readonly level: number;
}

/** An image of one layer, which `fill` writes into a folder. The same files give the same bytes. */
export function writeOciArchive(file: string, { name, config, level }: ImageFacts, fill: (folder: string) => void): void {
  const work = mkdtempSync(join(tmpdir(), "aether-image-"));
  const files = join(work, "files");
  const layout = join(work, "layout");
  const add = (type: string, content: Buffer | object) => {
    const bytes = Buffer.isBuffer(content) ? content : Buffer.from(JSON.stringify(content));
    writeFileSync(join(layout, "blobs/sha256", hash("sha256", bytes)), bytes);
    return { mediaType: `application/vnd.oci.image.${type}`, digest: `sha256:${hash("sha256", bytes)}`, size: bytes.length };
  };
  try {
    for (const folder of [files, join(layout, "blobs/sha256")]) mkdirSync(folder, { recursive: true });
    fill(files);
    const layer = execFileSync("tar", ["-c", ...reproducible, "-C", files, "."], { maxBuffer: 2 ** 30 });
    const platform = { architecture: imageArch, os: "linux" };
    const rootfs = { type: "layers", diff_ids: [`sha256:${hash("sha256", layer)}`] };
    const parts = {
      config: add("config.v1+json", { ...platform, config, rootfs }),
      layers: [level === 0 ? add("layer.v1.tar", layer) : add("layer.v1.tar+gzip", gzipSync(layer, { level }))],
    };
    const manifest = add("manifest.v1+json", {
      schemaVersion: 2,
      mediaType: "application/vnd.oci.image.manifest.v1+json",
      ...parts,
    });
    const annotations = { "io.containerd.image.name": name, "org.opencontainers.image.ref.name": name.split(":").at(-1) };
    writeFileSync(
      join(layout, "index.json"),
      JSON.stringify({ schemaVersion: 2, manifests: [{ ...manifest, platform, annotations }] }),
    );
    writeFileSync(join(layout, "oci-layout"), '{"imageLayoutVersion":"1.0.0"}');
    // `docker load` reads only this file, unless Docker keeps its images in containerd.
    const [Config, ...Layers] = [parts.config, ...parts.layers].map(({ digest }) => `blobs/${digest.replace(":", "/")}`);
    writeFileSync(join(layout, "manifest.json"), JSON.stringify([{ Config, RepoTags: [name], Layers }]));
    execFileSync("tar", ["-cf", file, ...reproducible, "-C", layout, "oci-layout", "index.json", "manifest.json", "blobs"]);
  } finally {
    rmSync(work, { recursive: true, force: true });
  }
}
