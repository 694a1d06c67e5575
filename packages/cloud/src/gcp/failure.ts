import { CloudFailure, type Without } from "../contract/failure.ts";

/** A failure of the GCP provider. */
export const fault = (error: Without<"provider">): CloudFailure => new CloudFailure({ provider: "gcp", ...error });
