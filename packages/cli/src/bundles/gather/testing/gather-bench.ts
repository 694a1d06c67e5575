/** Runs one gatherer on a spec's text. The pins and the cache last from one call to the next, as the lock and the cache of builds do. */
import { mkdtempSync, readFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { onTestFinished } from "vitest";
import type { ComponentKind } from "@aether/core/internal/bundles/format/role-index";
import { readSpec } from "@aether/core/internal/bundles/spec/read-spec";
import { digestOf } from "@aether/core/internal/identity/signature/subject";
import { download } from "../../build/download.ts";
import type { GatherContext, PlacedFile } from "../gatherer.ts";
import { gatherers } from "../gatherers.ts";
import { helmProgram, makeFolder } from "./services.ts";

export const architecture = process.arch === "arm64" ? "arm64" : "amd64";

export const readSections = (sections: string) =>
  readSpec(
    `schema_version: 2\nbundle_version: "1"\ndebian: {suites: [bookworm], architectures: [${architecture}]}\n${sections}`,
    "gnb",
  );

export function makeGatherBench() {
  const { path: folder, remove } = makeFolder();
  onTestFinished(remove);
  const pins = new Map<string, readonly string[]>();
  const warnings: string[] = [];
  const env: NodeJS.ProcessEnv = { PATH: `${dirname(helmProgram)}:/usr/bin:/bin`, HOME: folder, PIP_CONFIG_FILE: "/dev/null" };
  const downloader = { cache: join(folder, "cache"), env, report: () => {} };
  const pinList: GatherContext["pinList"] = async (name, find) => pins.get(name) ?? pins.set(name, await find()).get(name)!;
  const pin: GatherContext["pin"] = async (name, find) => (await pinList(name, async () => [await find()])).join("");
  async function gather(kind: ComponentKind, sections: string) {
    const role = readSections(sections);
    if ("errors" in role) throw new Error(JSON.stringify(role.errors));
    const files = {} as Record<string, Buffer>;
    const placed: PlacedFile[] = [];
    const debs: string[] = [];
    const settings = await gatherers[kind]!(role.spec, {
      ...downloader,
      target: role.target,
      scratch: mkdtempSync(join(folder, "scratch-")),
      launcher: { path: "" },
      pin,
      pinList,
      async download(request) {
        const digest = request.digest ?? (await pin(request.url, async () => (await download(request, downloader)).digest));
        return (await download({ ...request, digest }, downloader)).path;
      },
      addFile(name, content) {
        const bytes = (files[name] =
          typeof content === "object" && "path" in content ? readFileSync(content.path) : Buffer.from(content));
        return Promise.resolve({ name, digest: digestOf(bytes), bytes: bytes.length });
      },
      locate: (path) => resolve(folder, path),
      placeFile: (file) => void placed.push(file),
      needDebs: (names) => void debs.push(...names),
      buildRole: () => Promise.reject(new Error("no role is built here")),
      addToSbom: () => {},
      warn: (text) => void warnings.push(text),
    });
    return { kind, settings, files, placed, debs };
  }
  return { folder, env, pins, warnings, gather };
}
