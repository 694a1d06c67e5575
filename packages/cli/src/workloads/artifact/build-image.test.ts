import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { buildImage } from "./build-image.ts";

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
