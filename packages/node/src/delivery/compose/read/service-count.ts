/** Refuses a project that cannot be an application before the work on it begins, because converting compares each service with each other. */
import { servicesMax } from "@aether/core/internal/delivery/deployment/events";
import { jobsMax } from "@aether/core/internal/delivery/release/job";
import { ComposeFault, type Place } from "./tree.ts";

/** A project's services become the application's services and jobs. The blueprint checks the limit of each kind later. */
const chosenServicesMax = servicesMax + jobsMax;
/** Of one file, also those whose profiles are not chosen. */
const writtenServicesMax = 500;

const tooMany = (place: Place, count: number): ComposeFault =>
  new ComposeFault(
    place,
    `the project has ${count} services, and an application has at most ${servicesMax}`,
    "split it into several projects",
  );

export function refuseTooManyChosen(place: Place, count: number): void {
  if (count > chosenServicesMax) throw tooMany(place, count);
}

/**
 * Counts the keys below `services:` by their indentation, because parsing the YAML of thousands of services takes seconds. It misses
 * other spellings, such as JSON. Those are refused after they are parsed.
 */
export function refuseTooManyWritten(text: string, file: string): void {
  const lines = text.split("\n");
  const start = lines.findIndex((line) => /^services:\s*(?:#.*)?$/.test(line.trimEnd()));
  if (start === -1) return;
  let serviceIndent: number | undefined;
  let count = 0;
  for (const line of lines.slice(start + 1)) {
    const indent = line.search(/\S/);
    if (indent === -1 || line[indent] === "#") continue;
    if (indent === 0) break;
    serviceIndent ??= indent;
    if (indent === serviceIndent) count++;
  }
  if (count > writtenServicesMax) throw tooMany({ file, line: start + 1, key: "services" }, count);
}
