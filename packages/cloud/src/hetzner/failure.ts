import { CloudFailure, type Without } from "../contract/failure.ts";

/** A failure of the Hetzner provider. */
export const fault = (error: Without<"provider">): CloudFailure => new CloudFailure({ provider: "hetzner", ...error });
