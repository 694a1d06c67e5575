/** Agents load this, so it holds no Schema. */
import { parseAwaitedService, parseReportCause } from "../../old-data/untagged-causes.ts";
import type { PlacementReport } from "./report.ts";

/** The id of the service for whose healthy instance the start waits. */
export const awaitedServiceOf = ({ awaitedService, message }: PlacementReport): string | undefined =>
  awaitedService ?? parseAwaitedService(message);

export const causeOf = ({ cause, message }: PlacementReport): PlacementReport["cause"] => cause ?? parseReportCause(message);
