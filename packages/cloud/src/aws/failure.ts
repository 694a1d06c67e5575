import { CloudFailure, type Without } from "../contract/failure.ts";

/** A failure of the AWS provider. */
export const fault = (error: Without<"provider">): CloudFailure => new CloudFailure({ provider: "aws", ...error });
