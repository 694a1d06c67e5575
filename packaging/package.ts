/**
 * `npm run package`: what people install, in dist/: the npm package, a Debian package, an RPM and a bundle for each processor, the
 * image for Kubernetes, and their digests.
 * What for: docs/handbook/install.md.
 */
import { execFileSync } from "node:child_process";
import { mkdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { makeMachineBundle } from "./bundle.ts";
import { listContents } from "./contents.ts";
import { makeDebianPackage } from "./debian.ts";
import { findMissingTool, imageArch, makeImage } from "./image.ts";
import { writeKubernetesFiles } from "./kubernetes.ts";
import { packNpmPackage } from "./npm.ts";
import type { Arch } from "./platform.ts";
import { hasRpmbuild, makeRpm } from "./rpm.ts";
import type { PackageOptions } from "./tree.ts";

const usage = `usage: npm run package -- [--out DIR] [--arch amd64,arm64] [--small | --quick]

--out DIR     where the packages are put; what lies there is replaced (dist)
--arch LIST   the processors that get a Debian package, an RPM and a bundle; "none" for the npm package alone (amd64,arm64)
--small       with the strongest compression, for a release; it takes minutes
--quick       without compression, for trying them
`;
const arches: Readonly<Record<string, Arch>> = { amd64: "x64", arm64: "arm64" };

const { values } = parseArgs({
  options: {
    out: { type: "string", default: "dist" },
    arch: { type: "string", default: "amd64,arm64" },
    small: { type: "boolean", default: false },
    quick: { type: "boolean", default: false },
    help: { type: "boolean", default: false },
  },
});
if (values.help) {
  process.stdout.write(usage);
  process.exit(0);
}
const wanted = values.arch === "none" ? [] : values.arch.split(",");
const unknown = wanted.find((name) => !(name in arches));
if (unknown !== undefined) {
  process.stderr.write(`error: there is no package for ${unknown}\nhint: --arch amd64, --arch arm64, or both with a comma\n`);
  process.exit(2);
}

const root = resolve(import.meta.dirname, "..");
const command = join(root, "packages/cli");
const out = resolve(values.out);
const { version } = JSON.parse(readFileSync(join(command, "package.json"), "utf8")) as { readonly version: string };

rmSync(out, { recursive: true, force: true });
mkdirSync(out, { recursive: true });
execFileSync(process.execPath, [join(root, "scripts/prepare.js")], { cwd: root, stdio: ["ignore", "ignore", "inherit"] });
packNpmPackage(root, out);
for (const name of wanted) {
  const arch = arches[name] ?? "x64";
  const options = { root, arch, version, date: dateOfSources(), compression: chooseCompression(), folder: out };
  makeDebianPackage(options);
  if (hasRpmbuild()) makeRpm(options);
  else process.stderr.write(`warning: the RPM for ${name} is left out, because this computer has no rpmbuild; install rpm\n`);
  await makeMachineBundle(root, arch, join(out, `aether-${version}-linux-${arch}.tar.gz`), values.quick ? 0 : 6);
}
if (wanted.includes(imageArch)) {
  const file = join(out, `aether-kubernetes-${version}-${imageArch}.oci.tar`);
  const missing = findMissingTool();
  if (missing === undefined) makeImage(root, version, file, values.quick ? 0 : 6);
  else process.stderr.write(`warning: the image for Kubernetes is left out, because this computer has no ${missing}\n`);
}
writeKubernetesFiles(root, version, out);
const digests = listContents(out, ["."]).replaceAll("  ./", "  ");
writeFileSync(join(out, "SHA256SUMS"), digests);
for (const name of digests.matchAll(/ {2}(.+)$/gm)) {
  const path = join(out, name[1] ?? "");
  process.stdout.write(`${path}  ${(statSync(path).size / 1024 / 1024).toFixed(1)} MiB\n`);
}

/** SOURCE_DATE_EPOCH, or when the last commit was made. */
function dateOfSources(): number {
  const given = process.env["SOURCE_DATE_EPOCH"];
  return Number(given ?? execFileSync("git", ["log", "-1", "--format=%ct"], { cwd: root, encoding: "utf8" }));
}

function chooseCompression(): PackageOptions["compression"] {
  if (values.quick) return "none";
  return values.small ? "xz" : "gzip";
}
