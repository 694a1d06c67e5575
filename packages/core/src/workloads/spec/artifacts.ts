import type { Template } from "./spec.ts";

/** The artifacts that a node must have before it starts an instance. */
export function artifactsOf(template: Template): readonly { readonly digest: string; readonly name: string }[] {
  const { artifact, image, vm, volumes, container } = template;
  const files = [artifact, image, vm?.kernel, vm?.initrd, vm?.cdrom, ...volumes.flatMap((volume) => [volume.image, volume.seed])];
  const assets = (container?.assets ?? []).map(({ file }) => file);
  return [...files, ...assets].flatMap((file) => (file !== undefined && "digest" in file ? [file] : []));
}

/** The digests of the artifacts that a node needs for an assignment: those of its template, and those that it loads ahead of an update. */
export const digestsFor = (assignment: {
  readonly template: Template;
  readonly preload?: { readonly artifacts: readonly string[] };
}): readonly string[] => [
  ...artifactsOf(assignment.template).map(({ digest }) => digest),
  ...(assignment.preload?.artifacts ?? []),
];
