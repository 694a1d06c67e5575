import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { saveImage } from "../../testing/image-archive.ts";
import { buildImage } from "./build-image.ts";
import { buildForNodes, expectProcessor, readArchiveSettings, readBuiltProcessors } from "./image-processors.ts";

const working = 'case $1 in save) echo layers >"${2#--output=}";; esac';

/** A computer that has only these engines. Each is a script, which first notes its command line. */
function computerWith(engines: Readonly<Record<string, string>>) {
  const folder = mkdtempSync(join(tmpdir(), "aether-engines-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  for (const [name, script] of Object.entries(engines))
    writeFileSync(join(folder, name), `#!/bin/sh\necho "${name} $*" >>"${folder}/calls"\n${script}\n`, { mode: 0o755 });
  const printed: string[] = [];
  const shell = { env: { PATH: folder }, err: (text: string) => void printed.push(text) };
  return { shell, printed, calls: () => readFileSync(join(folder, "calls"), "utf8").trim().split("\n") };
}

it("builds once, with the engine that works", async () => {
  const { shell, calls } = computerWith({ docker: "exit 1", podman: working });
  const build = { dockerfile: "ci/Dockerfile", target: "app", args: { A: "b c" } };
  const archive = await buildImage("/src/web", build, shell);
  onTestFinished(() => rmSync(join(archive, ".."), { recursive: true }));
  expect(await buildImage("/src/web", { ...build }, shell)).toBe(archive);
  expect(readFileSync(archive, "utf8")).toBe("layers\n");
  expect(calls().map((line) => line.replace(/localhost\/aether-build:\w+/, "TAG"))).toEqual([
    "docker version",
    "podman version",
    "podman build --tag=TAG --file=/src/web/ci/Dockerfile --target=app --build-arg=A=b c /src/web",
    `podman save --output=${archive} TAG`,
  ]);
});

it("names a missing engine, and shows why a build has failed", async () => {
  await expect(buildImage("/src", {}, computerWith({ docker: "exit 1" }).shell)).rejects.toThrow(
    "`docker version` fails, and podman is not installed",
  );
  const { shell, printed } = computerWith({ docker: '[ $1 = version ] || { echo "no Dockerfile" >&2; exit 1; }' });
  await expect(buildImage("/src", {}, shell)).rejects.toThrow("docker build has failed for /src");
  expect(printed.join("")).toContain("no Dockerfile");
});

/** What a computer uploads whose engine saves the same image at this time. */
async function buildAt(savedAt: string, architecture = "amd64"): Promise<string> {
  const folder = mkdtempSync(join(tmpdir(), "aether-saved-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  saveImage(join(folder, "image.tar"), architecture, {}, savedAt);
  const { shell } = computerWith({ docker: `case $1 in save) /bin/cat ${folder}/image.tar;; esac` });
  const archive = await buildImage("/src/web", {}, shell);
  onTestFinished(() => rmSync(join(archive, ".."), { recursive: true }));
  return archive;
}

it("an unchanged image has the same bytes, whenever it is saved", async () => {
  const first = readFileSync(await buildAt("2026-01-01T00:00:00Z"));
  const second = readFileSync(await buildAt("2026-02-02T00:00:00Z"));
  expect(first.equals(second)).toBe(true);
});

it("builds for the nodes' processor, unless some have that of this computer", async () => {
  const platformFor = async (...nodes: string[]) => {
    const { shell, calls } = computerWith({ podman: working });
    const archive = await buildForNodes("/src", {}, async () => nodes, shell);
    onTestFinished(() => rmSync(join(archive, ".."), { recursive: true }));
    return /--platform=(\S+)/.exec(calls().join(" "))?.[1];
  };
  expect([await platformFor("ppc64"), await platformFor("ppc64", process.arch)]).toEqual(["linux/ppc64le", undefined]);
});

it("refuses an image that no node can run, by the names of both processors", async () => {
  const archive = await buildAt("2026-01-01T00:00:00Z", "arm64");
  const runOn = (nodes: string[], file = {}) =>
    expectProcessor(
      "web.tar",
      file,
      async () => nodes,
      () => readArchiveSettings(archive),
    );
  await expect(runOn(["x64"])).rejects.toThrow("web.tar is for arm64, and the nodes of its pool have amd64");
  expect([await runOn(["x64", "arm64"]), await runOn(["arm64"])]).toEqual([["arm64"], undefined]);
  await runOn(["x64"], { processors: ["amd64"] });
});

it("a built image names its processor, whichever nodes are known", async () => {
  expect(await readBuiltProcessors(await buildAt("2026-01-01T00:00:00Z", "arm64"))).toEqual(["arm64"]);
});
