/** What a machine's backup holds besides its disks. Agents load this file, so it imports nothing of Effect. */
import { artifactsOf } from "../../workloads/spec/artifacts.ts";
import type { Template } from "../../workloads/spec/spec.ts";

/** The template of a machine whose volumes have their data: it names no image from which a volume is first filled. */
export function withoutFirstImages(template: Template): Template {
  const volumes = template.volumes.map(({ image: _image, seed: _seed, ...entry }) => entry);
  const { image: _rootImage, ...imageless } = template;
  return { ...(volumes.some(({ path }) => path === "/") ? imageless : template), volumes };
}

/** The artifacts that the machine needs for each start. */
export const bootFilesOf = (template: Template): ReturnType<typeof artifactsOf> => artifactsOf(withoutFirstImages(template));
