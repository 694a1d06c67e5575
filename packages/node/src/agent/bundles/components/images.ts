/** The component `images`. An image is there when its name leads to its id, which covers every byte of it. */
import { existsSync } from "node:fs";
import { mkdir, rename, rm } from "node:fs/promises";
import { join } from "node:path";
import { imagesSettings, type BundledImage } from "@aether/core/internal/bundles/components/images";
import type { Component } from "@aether/core/internal/bundles/format/role-index";
import { digestOf } from "@aether/core/internal/identity/signature/subject";
import { parseJson } from "@aether/core/internal/kernel/json";
import { listFolder, syncFile, syncFolder } from "@aether/system/internal/durable-file";
import type { HostChange, LauncherHost, Planner, Step } from "../launcher/component.ts";
import { runChecked } from "../launcher/host.ts";
import { statePath } from "../launcher/state.ts";
import { planEach, planRemoval, readSettings } from "../launcher/steps.ts";
import { tagsOf, writeImageArchive } from "./image-archive.ts";
import { rke2Paths } from "./rke2-join.ts";

const loading = { timeoutMs: 3_600_000 };

export const planImages: Planner = async (component, host) => {
  const { into, images } = readSettings(imagesSettings, component);
  const forRke2 = into.includes("rke2") ? images : [];
  const kept = forRke2.map(archiveName);
  const dropped = (await listFolder(join(host.root, rke2Paths.images))).filter(
    (name) => name.startsWith("aether-") && !kept.includes(name),
  );
  return [
    ...(into.includes("docker") ? await planEach(images, (image) => planInDocker(host, component, image)) : []),
    ...(await planEach(dropped, (name) => planRemoval(host, `${rke2Paths.images}/${name}`))),
    ...(await planEach(forRke2, (image) => planInRke2(host, component, image))),
  ];
};

const describe = (store: string, name: string | undefined, found: string | null): string =>
  found === null
    ? `${store} lacks ${name}: load it`
    : `${name} is another image in ${store} (${found.slice(0, 19)}): load the bundle's`;

async function planInDocker(host: LauncherHost, component: Component, image: BundledImage): Promise<readonly Step[]> {
  // With containerd's image store, Docker's id is the manifest's digest.
  const ids = [image.id, image.manifest.digest];
  const [tag] = tagsOf(image);
  let found: string | null = null;
  for (const name of tag === undefined ? ids : [tag]) {
    const { code, stdout } = await host.run(["docker", "image", "inspect", "--format", "{{.Id}}", name]);
    if (code === 0) found = stdout.trim();
  }
  if (found !== null && ids.includes(found)) return [];
  const apply = (change: HostChange): Promise<void> =>
    withArchive(statePath(host.root, "image.tar"), image, component, change, async (archive) => {
      await runChecked(host, ["docker", "load", "--quiet", "--input", archive], loading);
      // Noted afterwards, since the command fails where nothing was loaded. After a cut between the two the right image stays.
      if (tag !== undefined) await change.undo(found === null ? ["docker", "rmi", tag] : ["docker", "tag", found, tag]);
    });
  return [{ text: describe("Docker", image.names[0], found), apply }];
}

/** RKE2 imports all of its folder of images at each start. That brings back an image that the kubelet has removed from a full disk. */
const archiveName = ({ names, manifest }: BundledImage): string =>
  `aether-${digestOf([...names, manifest.digest].join(" ")).slice(7, 39)}.tar`;

async function planInRke2(host: LauncherHost, component: Component, image: BundledImage): Promise<readonly Step[]> {
  const folder = join(host.root, rke2Paths.images);
  const [name = ""] = image.names;
  const { stdout } = await host.run([
    `${rke2Paths.programs}/crictl`,
    `--runtime-endpoint=unix://${rke2Paths.socket}`,
    "inspecti",
    "--output=json",
    name,
  ]);
  const found = (parseJson(stdout) as { readonly status?: { readonly id?: string } } | undefined)?.status?.id ?? null;
  if (found === image.id && existsSync(join(folder, archiveName(image)))) return [];
  const apply = async (change: HostChange): Promise<void> => {
    await mkdir(folder, { recursive: true });
    // Beside the folder, where RKE2 does not read half an archive. `ctr` imports at once, which RKE2 before 1.32 does not.
    await withArchive(`${folder}.draft`, image, component, change, async (archive) => {
      await runChecked(
        host,
        [`${rke2Paths.programs}/ctr`, "--address", rke2Paths.socket, "--namespace", "k8s.io", "images", "import", archive],
        loading,
      );
      await syncFile(archive);
      await rename(archive, join(folder, archiveName(image)));
      await syncFolder(folder);
    });
  };
  return [
    {
      text: describe("RKE2", name, found === image.id ? null : found),
      noWayBack: "containerd keeps the image under its name",
      apply,
    },
  ];
}

async function withArchive(
  path: string,
  image: BundledImage,
  component: Component,
  change: HostChange,
  use: (path: string) => Promise<void>,
) {
  try {
    await writeImageArchive(path, image, component, change);
    await use(path);
  } finally {
    await rm(path, { force: true });
  }
}
