/** A Compose project comes and goes beside the applications. Its service has the name of one of theirs, and they must not notice it. */
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { hasRegistry, pushArchive, startRegistry } from "@aether/node/internal/testing/image-registry";
import { saveImage } from "../../../testing/image-archive.ts";
import { Fault } from "./fault.ts";
import type { Scene } from "./move.ts";

const projectOf = ({ model }: Scene): string => `project${model.period}`;

/** The service has no instance, because a local cluster may lack a container engine. */
export async function followMovedTag(scene: Scene): Promise<void> {
  if (!hasRegistry()) throw new Fault("the walk needs docker-registry", "npm run test:tools installs it");
  const { terminal, sharedFolder } = scene.site;
  const folder = mkdtempSync(join(sharedFolder.here, "registry-"));
  const registry = await startRegistry(folder);
  const image = `${registry.host}/web`;
  const push = async (release: number): Promise<string> => {
    terminal.record(`# push another image to ${image}`);
    saveImage(join(folder, "web.tar"), process.arch === "x64" ? "amd64" : process.arch, { Cmd: [`release-${release}`] });
    return (await pushArchive(registry, "web", join(folder, "web.tar"))).latest;
  };
  const name = `${projectOf(scene)}/web`;
  try {
    const first = await push(1);
    await applyProject(scene, { image, scale: 0 });
    const second = await push(2);
    await expectImages(scene, " --moved", `${name} ${image}@${first} ${second}`);
    await applyProject(scene, { image, scale: 0 });
    await expectImages(scene, "", `${name} ${image}@${second}`);
    await scene.aether(`app remove ${projectOf(scene)} --yes`);
    await expectImages(scene, "", "");
  } finally {
    await registry.close();
  }
}

function applyProject(scene: Scene, service: object): Promise<void> {
  const name = projectOf(scene);
  const text = JSON.stringify({ name, services: { web: { ...service, cpus: 0.1, mem_limit: "64m" } } });
  return scene.aether(`apply ${scene.site.terminal.writeFile(`compose.${name}.yaml`, text)} --yes`);
}

async function expectImages({ site }: Scene, flags: string, expected: string): Promise<void> {
  type Image = { fullName: string; reference: string; movedTo?: string };
  const { images } = await site.terminal.readJson<{ images: Image[] }>(`workload image list${flags}`);
  const listed = images.map(({ fullName, reference, movedTo = "" }) => `${fullName} ${reference} ${movedTo}`.trim()).join("\n");
  if (listed !== expected) throw new Fault("the list of images is wrong", `not "${expected}":\n${listed}`);
}
