import type { Template } from "./spec.ts";

/** The artifacts that a node must have before it starts an instance. */
export const artifactsOf = ({ artifact, image, vm }: Template): readonly { readonly digest: string; readonly name: string }[] =>
  [artifact, image, vm?.kernel, vm?.initrd].flatMap((file) => (file !== undefined && "digest" in file ? [file] : []));
