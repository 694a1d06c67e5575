/** A Compose project comes and goes beside the applications. Its service has the name of one of theirs, and they must not notice it. */
import { mkdtempSync } from "node:fs";
import { join } from "node:path";
import { hasRegistry, pushArchive, startRegistry } from "@aether/node/internal/testing/image-registry";
import { saveImage } from "../../../testing/image-archive.ts";
import { eventually } from "../eventually.ts";
import { hostOf } from "./blueprint.ts";
import { Fault } from "./fault.ts";
import type { Scene } from "./move.ts";
import { pollMs } from "./nodes.ts";

const projectOf = ({ model }: Scene): string => `project${model.period}`;

export async function serveComposeProject(scene: Scene): Promise<void> {
  const { site, nodes, aether } = scene;
  const project = projectOf(scene);
  const host = hostOf(project, "web");
  await applyProject(scene, {
    image: "ledger",
    command: ["sh", "-c", `echo ${project} >/tmp/index.html; exec httpd -f -p 8000 -h /tmp`],
    stop_grace_period: "1s",
    expose: [8000],
    "x-aether": { image: site.image, routes: [{ host }] },
  });
  for (const url of nodes.entrances.values())
    await eventually(45_000, pollMs, async () => {
      const { body, error } = await site.get({ url, host });
      if (body.trim() !== project) throw new Fault("a Compose project does not serve", error + body);
    });
  await aether(`app remove ${project} --yes`);
}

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
    terminal.writeFile(".env", "MOTTO=unlisted\n");
    await applyProject(scene, { image, scale: 0, environment: ["MOTTO"] });
    await expectImages(scene, "", `${name} ${image}@${second}`);
    const { stdout } = await terminal.read(`secret env ${projectOf(scene)}`);
    if (!/^MOTTO=.?unlisted/m.test(stdout)) throw new Fault("a project's .env cannot be read back", stdout);
    await scene.aether(`app remove ${projectOf(scene)} --yes`);
    await expectImages(scene, "", "");
  } finally {
    await registry.close();
  }
}

export async function importValues(scene: Scene): Promise<void> {
  const { terminal } = scene.site;
  const motto = `imported${scene.model.period}`;
  terminal.writeFile(".env", `MOTTO=${motto}\n`);
  await scene.aether(`secret import ${writeProject(scene, "imported", { image: "ledger", environment: ["MOTTO"] })}`);
  const { stdout, stderr } = await terminal.read("secret get imported/MOTTO");
  if (stdout.trim() !== motto) throw new Fault("an imported value is not read back", stdout + stderr);
  await scene.aether("secret remove imported/MOTTO");
}

const applyProject = (scene: Scene, service: object): Promise<void> =>
  scene.aether(`apply ${writeProject(scene, projectOf(scene), service)} --yes`);

function writeProject({ site }: Scene, name: string, service: object): string {
  const text = JSON.stringify({ name, services: { web: { ...service, cpus: 0.1, mem_limit: "64m" } } });
  return site.terminal.writeFile(`compose.${name}.yaml`, text);
}

async function expectImages({ site }: Scene, flags: string, expected: string): Promise<void> {
  type Image = { fullName: string; reference: string; movedTo?: string };
  const { images } = await site.terminal.readJson<{ images: Image[] }>(`workload image list${flags}`);
  const listed = images.map(({ fullName, reference, movedTo = "" }) => `${fullName} ${reference} ${movedTo}`.trim()).join("\n");
  if (listed !== expected) throw new Fault("the list of images is wrong", `not "${expected}":\n${listed}`);
}
