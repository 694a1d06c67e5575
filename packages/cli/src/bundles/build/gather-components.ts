/** Runs the gatherers of one role, each with a context of its own. */
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import {
  componentKinds,
  type BundleFile,
  type Component,
  type ComponentKind,
} from "@aether/core/internal/bundles/format/role-index";
import { digestOf } from "@aether/core/internal/identity/signature/subject";
import { canonicalJson } from "@aether/core/internal/kernel/canonical-json";
import { usage } from "../../base/terminal/failure.ts";
import { printable } from "../../base/terminal/printable.ts";
import type { StagedBlobs } from "../archive/staged-blobs.ts";
import { addOnrampAccounts } from "../gather/aether-ops.ts";
import { gatherDebs } from "../gather/debs.ts";
import { gatherFiles } from "../gather/files.ts";
import type { GatherContext, Gatherer, PlacedFile, SbomEntry } from "../gather/gatherer.ts";
import { gatherers } from "../gather/gatherers.ts";
import { mergeTemplates } from "../gather/templates.ts";
import { download } from "./download.ts";
import type { Launcher } from "./launcher.ts";
import type { Lock } from "./lock.ts";
import { locate, type SpecFile } from "./spec-file.ts";

export interface Gathering extends Pick<GatherContext, "env" | "cache" | "scratch" | "buildRole" | "report" | "warn"> {
  readonly launcher: Launcher;
  readonly lock: Lock;
  readonly blobs: StagedBlobs;
}

export async function gatherComponents(role: SpecFile, gathering: Gathering) {
  const sbom: SbomEntry[] = [];
  const placed: PlacedFile[] = [];
  const debs: string[] = [];
  const downloading = {
    ...gathering,
    ...pinning(gathering),
    target: role.target,
    locate: (path: string) => locate(path, role.path),
  };
  gathering.report("packing the launcher");
  const launcher = { path: await gathering.launcher.pack(role.spec, downloading) };
  const shared: Omit<GatherContext, "addFile"> = {
    ...downloading,
    launcher,
    buildRole: (path) => gathering.buildRole(locate(path, role.path)),
    placeFile: (file) => void placed.push(file),
    needDebs: (names) => void debs.push(...names),
    addToSbom: (entry) => void sbom.push(entry),
  };
  const spec = addOnrampAccounts(await mergeTemplates(role.spec, shared));
  const last: readonly [ComponentKind, Gatherer][] = [
    ["files", (_, context) => gatherFiles(spec, placed, context)],
    ["debs", (_, context) => gatherDebs(spec, debs, context)],
  ];
  const components = new Map<ComponentKind, Component>();
  for (const [kind, gatherer] of [...componentKinds.map((one) => [one, gatherers[one]] as const), ...last]) {
    if (gatherer === undefined) continue;
    const files = new Map<string, BundleFile>();
    const scratch = join(gathering.scratch, kind);
    await mkdir(scratch);
    const addFile: GatherContext["addFile"] = async (name, content) => {
      const isLauncher = typeof content === "object" && "path" in content && content.path === launcher.path;
      const file = await gathering.blobs.add(name, content, !isLauncher);
      if (files.has(name))
        throw usage(`the component ${kind} gets the file ${printable(name)} twice`, "remove one from the spec");
      files.set(name, file);
      gathering.lock.record(`${kind}/${name}`, file.digest);
      return file;
    };
    const settings = await gatherer(spec, { ...shared, scratch, addFile });
    if (settings === undefined) continue;
    // With sorted keys, so that the order of keys in the spec does not change the bundle.
    const text = canonicalJson(settings);
    gathering.lock.record(`settings of ${kind}`, digestOf(text));
    components.set(kind, {
      kind,
      settings: JSON.parse(text),
      files: [...files.values()].toSorted((a, b) => (a.name < b.name ? -1 : 1)),
    });
  }
  return { components: componentKinds.flatMap((kind) => components.get(kind) ?? []), sbom, launcher };
}

function pinning({ lock, ...downloader }: Gathering): Pick<GatherContext, "pin" | "pinList" | "download"> {
  const pin: GatherContext["pin"] = async (name, find) => (await lock.pin(name, async () => [await find()])).join("");
  return {
    pin,
    pinList: (name, find) => lock.pin(name, find),
    async download(request) {
      const digest =
        request.digest ?? (await pin(`url ${request.url}`, async () => (await download(request, downloader)).digest));
      return (await download({ ...request, digest }, downloader)).path;
    },
  };
}
