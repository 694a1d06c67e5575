/** What can be asked of restorations. */
import * as Schema from "effect/Schema";
import type { Command } from "../../kernel/command.ts";
import { defineCommand } from "../../kernel/define.ts";
import { consentFields } from "../consent/commands.ts";
import { restorePartsMax, whole } from "./events.ts";
import { desiredThingsFault, type DesiredThing } from "./desired-thing.ts";

const idPattern = /^[a-z0-9][a-z0-9-]{0,63}$/;
const RestorationId = Schema.String.check(
  Schema.isPattern(idPattern, { expected: "1 to 64 lower-case letters, digits and hyphens" }),
);
const PartId = Schema.String.check(
  Schema.isPattern(/^[a-z0-9][a-z0-9-]{0,63}\/[1-9]\d{0,3}$/, {
    expected: `the restoration's id, a slash, and a number from 1 to ${restorePartsMax}`,
  }),
);
/** Thousands of desired things in a command: checked by hand, which takes a tenth of what a Schema of each takes. */
const DesiredThings = Schema.Unknown.check(
  Schema.makeFilter((things: unknown) => {
    const fault = desiredThingsFault(things);
    return fault === null ? undefined : `Expected ${fault}`;
  }),
) as Schema.Codec<readonly DesiredThing[], unknown>;

const who = { roles: ["operator", "member"] } as const;
/** Nobody has reviewed the plan, so a thing that was written since is restored all the same. */
const overrides = Schema.optionalKey(Schema.Literal(true));
const restoration = { ...who, id: RestorationId } as const;

/** Drops what another restoration has left. Refused: `conflict` when there is one of this id that is not the same. */
export const BeginRestore = defineCommand({ ...restoration, type: "BeginRestore", fields: whole });

/** Refused: `conflict` (dropped meanwhile), `not_found`. One that has ended so stays as it is. */
export const DropRestore = defineCommand({ ...restoration, type: "DropRestore", fields: {} });

/** Refused: `stale` (a thing has changed since the plan was made), `conflict` (parts are missing, dropped), or as a noun's rules say. */
export const ApplyRestore = defineCommand({ ...restoration, type: "ApplyRestore", fields: { overrides, ...consentFields } });

/** Refused: `stale`, `conflict` (a desired state that its noun cannot restore; dropped), `not_found`, `too_large`. */
export const StageRestorePart = defineCommand({
  ...who,
  id: PartId,
  type: "StageRestorePart",
  fields: { things: DesiredThings, overrides },
});

/**
 * Whether the command can be sent again without a request id. The rule recognises a part that is staged already, and a request id would make
 * the leader encode the whole part once more, for its fingerprint.
 */
export const isHarmlessToRepeat = ({ type }: Command): boolean => type === StageRestorePart.type;
