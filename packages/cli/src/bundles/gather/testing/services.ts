/** What gatherers download from, on loopback: a web server, git repositories, and Helm's releases. */
import { execFileSync } from "node:child_process";
import { hash } from "node:crypto";
import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { homedir, tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { gzipSync } from "node:zlib";
import { padding, tarEnd, tarHeader } from "@aether/node/internal/host/tar";

export type Files = Record<string, string | Buffer>;

export const toolsFolder = process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache");
export const helmProgram = join(toolsFolder, "aether-helm/bin/helm");
export const hasHelm = (): boolean => existsSync(helmProgram);

/** Serves `files`, by their paths without the leading slash. A test may change them. */
export async function serveFiles(files: Files = {}) {
  const server = createServer(({ url = "" }, response) => {
    const body = files[url.slice(1)];
    response
      .writeHead(body === undefined ? 404 : 200, { "content-type": url.endsWith("/") ? "text/html" : "application/octet-stream" })
      .end(body);
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  return { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, files, close: () => void server.close() };
}

export function packTarball(files: Files): Buffer {
  const entries = Object.entries(files).flatMap(([name, content]) => {
    const bytes = Buffer.from(content);
    return [tarHeader({ name, size: bytes.length, mode: 0o755 }), bytes, padding(bytes.length)];
  });
  return gzipSync(Buffer.concat([...entries, tarEnd]), { level: 1 });
}

/** As sha256sum prints them. */
export const listChecksums = (files: Files): string =>
  Object.entries(files)
    .map(([name, content]) => `${hash("sha256", content)}  ${name}\n`)
    .join("");

/** The real Helm in the layout of https://get.helm.sh, for `serveFiles`. */
export function helmRelease(): { readonly version: string; readonly files: Files } {
  const [version = ""] = execFileSync(helmProgram, ["version", "--template", "{{.Version}}"], { encoding: "utf8" }).split("+");
  const platform = `linux-${process.arch === "arm64" ? "arm64" : "amd64"}`;
  const name = `helm-${version}-${platform}.tar.gz`;
  const archive = { [name]: packTarball({ [`${platform}/helm`]: readFileSync(helmProgram) }) };
  return { version, files: { ...archive, [`${name}.sha256sum`]: listChecksums(archive) } };
}

export function writeFiles(folder: string, files: Files): void {
  for (const [path, content] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), content);
  }
}

/** Commits the files, and sets or moves the annotated tag v1. */
export function commitFiles(folder: string, files: Files): void {
  writeFiles(folder, files);
  const env = { PATH: process.env["PATH"], GIT_CONFIG_GLOBAL: "/dev/null" };
  for (const words of ["init -q", "add -A", "commit -qm change", "tag -fam v1 v1"])
    execFileSync("git", ["-c", "user.name=Test", "-c", "user.email=test@example.org", ...words.split(" ")], {
      cwd: folder,
      env,
      stdio: "pipe",
    });
}

export function makeFolder(): { readonly path: string; readonly remove: () => void } {
  const path = mkdtempSync(join(tmpdir(), "aether-gather-"));
  return { path, remove: () => rmSync(path, { recursive: true, force: true }) };
}
