/** How many nodes change at a time, and when. Host deployments declare it, and operations follow it. */
import * as Schema from "effect/Schema";
import { between, matching, text } from "../../kernel/fields.ts";
import { isWindow, windowRule } from "./windows.ts";

export const targetsMax = 5_000;

export const WaveSize = Schema.Union([between(1, targetsMax), matching(/^(?:[1-9]\d?|100)%$/, 'a share such as "25%"')]);
export const MaintenanceWindow = text(200).check(
  Schema.makeFilter((window) => (isWindow(window) ? undefined : `Expected ${windowRule}`)),
);
