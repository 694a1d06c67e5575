import { CloudFailure, type Without } from "../contract/failure.ts";

/** A failure of the Azure provider. */
export const fault = (error: Without<"provider">): CloudFailure => new CloudFailure({ provider: "azure", ...error });
