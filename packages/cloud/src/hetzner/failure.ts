import { CloudFailure, type Without } from "../contract/failure.ts";

/** A failure of the Hetzner provider. */
export const fault = (error: Without<"provider">): CloudFailure => new CloudFailure({ provider: "hetzner", ...error });

/** Did it fail so? */
export const failedAs = (failure: unknown, tag: CloudFailure["error"]["_tag"]): failure is CloudFailure =>
  failure instanceof CloudFailure && failure.error._tag === tag;
