/** What happens in an upgrade. `to` is the release that all members are to run. */
import * as Schema from "effect/Schema";
import { defineEvent, type EventOf } from "../../kernel/define.ts";
import { NodeName, diagnostic } from "../../kernel/fields.ts";
import { ReleaseId, whyCharsMax } from "./release.ts";

export const started = { to: ReleaseId, back: Schema.Boolean } as const;
/** Members take no other release from here on. It replaces an upgrade that has not ended. */
export const UpgradeStarted = defineEvent({ type: "UpgradeStarted", fields: started });

export const memberUpgraded = { to: ReleaseId, node: NodeName, from: ReleaseId } as const;
export const MemberUpgraded = defineEvent({ type: "MemberUpgraded", fields: memberUpgraded });

export const stopped = { to: ReleaseId, why: diagnostic(whyCharsMax) } as const;
export const UpgradeStopped = defineEvent({ type: "UpgradeStopped", fields: stopped });

export const completed = { to: ReleaseId } as const;
export const UpgradeCompleted = defineEvent({ type: "UpgradeCompleted", fields: completed });

export const upgradeEvents = [UpgradeStarted, MemberUpgraded, UpgradeStopped, UpgradeCompleted];
export type UpgradeEvent = EventOf<(typeof upgradeEvents)[number]>;
