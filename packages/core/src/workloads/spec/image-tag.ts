/** The tag that an image's digest was found under. It stands outside the template, so that no change of it restarts an instance. */
import { isSameJson } from "../../kernel/canonical-json.ts";
import type { WorkloadSpec } from "./spec.ts";

/** `written` is an image's name in a file. Undefined if that has only a digest. */
export function findImageTag(written: string): string | undefined {
  const [name = "", digest] = written.trim().split("@");
  return /:(\w[\w.-]{0,127})$/.exec(name)?.[1] ?? (digest === undefined ? "latest" : undefined);
}

/** "host/repository:tag@sha256:…", as Docker and Renovate write it. */
export const withImageTag = (reference: string, tag: string | undefined): string =>
  tag === undefined ? reference : withoutImageTag(reference).replace("@", `:${tag}@`);

/** "host/repository@sha256:…", as a template has it. */
export const withoutImageTag = (reference: string): string => reference.replace(/:[^/@:]*@/, "@");

const withoutTag = ({ imageTag: _imageTag, ...spec }: WorkloadSpec): WorkloadSpec => spec;

/**
 * A stored spec may lack the tag. If that counted as a difference, an unchanged file would be a change, and applying it would start a
 * workload that somebody has stopped.
 */
export function unlessOnlyTagIsMissing(wanted: WorkloadSpec, stored: WorkloadSpec | undefined): WorkloadSpec {
  if (stored === undefined || (wanted.imageTag === undefined) === (stored.imageTag === undefined)) return wanted;
  return isSameJson(withoutTag(wanted), withoutTag(stored)) ? stored : wanted;
}
