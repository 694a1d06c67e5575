/** A noun for each kind of object but pools, which have theirs. */
import * as Schema from "effect/Schema";
import { declarationEvents } from "../objects/events.ts";
import { fileKeyOf } from "../objects/keys.ts";
import { unpinned } from "../objects/objects.ts";
import * as state from "../objects/state.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import { decoded } from "../../kernel/declared-backup.ts";
import { foreignEvent } from "../../kernel/event.ts";
import type { BackupCodec, Noun } from "../../kernel/noun.ts";
import type { Table, World } from "../../kernel/world.ts";
import { consentText, newConsents } from "./consent.ts";
import { changeToEvent, fleetRules } from "./decide.ts";
import { readFleetSpec, kinds, specOfRow } from "./kinds.ts";
import { inUseFault, newFaults } from "./references.ts";

type OwnKind = keyof typeof declarationEvents;

export const declaredNouns: readonly Noun[] = [
  { ...buildNoun("networks", state.networks), commands: fleetRules },
  buildNoun("diskPolicies", state.diskPolicies),
  buildNoun("profiles", state.installProfiles),
  buildNoun("classes", state.nodeClasses),
  buildNoun("rules", state.enrollmentRules),
  buildNoun("nodes", state.fixedNodes),
  buildNoun("hostDeployments", state.hostDeployments),
  buildNoun("servicePolicies", state.servicePolicies),
];

function buildNoun(kind: OwnKind, table: Table<never>): Noun {
  const { declared, removed } = declarationEvents[kind];
  return {
    ...(table as Table),
    events: [declared, removed],
    commands: [],
    evolve: (_row, event) => {
      if (event.type === removed.type) return undefined;
      if (event.type !== declared.type) throw foreignEvent(table.name, event as never);
      return holdsConsent(kind) ? { ...(event["spec"] as object), appliedBy: event["by"] } : event["spec"];
    },
    backup: buildBackupCodec(kind),
  };
}

function holdsConsent(kind: OwnKind): boolean {
  return kind === "rules" || kind === "nodes";
}

function buildBackupCodec(kind: OwnKind): BackupCodec {
  const { name, value } = kinds[kind];
  const Wanted = Schema.Struct({ spec: value.schema });
  return {
    folder: `fleet-${fileKeyOf(kind).replace("_", "-")}`,
    v: 1,
    upcast: {},
    wanted: (row) => ({ spec: specOfRow(row as object) }),
    ...(holdsConsent(kind) && { observed: (row) => ({ appliedBy: (row as state.FixedNodeRow).appliedBy }) }),
    row: (wanted, observed) => ({ ...(wanted as typeof Wanted.Type).spec, ...(observed as object | undefined) }),
    restore: (id, _now, wanted) => {
      if (wanted === undefined) return [changeToEvent({ kind, name: id, after: null }, state.byRestore)];
      if (!Schema.is(name.schema)(id)) return `its name is not ${name.rule}`;
      return decoded(Wanted, wanted, ({ spec }) =>
        (spec as { readonly system?: { readonly digest?: string } }).system?.digest === unpinned
          ? "its image has no digest"
          : [changeToEvent({ kind, name: id, after: spec }, state.byRestore)],
      );
    },
    check: (before, after, changed) => {
      if (changed.size === 0) return null;
      const fleet = readFleetSpec(after);
      const removed = [...changed].filter((id) => after.get(kinds[kind].table, id) === undefined);
      const [fault] = [
        ...removed.flatMap((id) => inUseFault(after, fleet, kind, id)),
        ...newFaults(readFleetSpec(before), fleet),
      ];
      return fault === undefined
        ? wideningRefusal(before, after)
        : reject("conflict", `after this restore, ${fault.message}`, "restore the other objects too, or leave this one out");
    },
  };
}

/** An object that the restore leaves alone keeps its consent to wipe. Refuses a restore after which that consent would cover other data. */
function wideningRefusal(before: World, after: World): Rejection | null {
  const widened = newConsents(before, readFleetSpec(before), readFleetSpec(after)).find(
    ({ kind, name, coversData }) => coversData && !state.isPaused(after.get(kinds[kind].table, name)?.row ?? {}),
  );
  return widened === undefined
    ? null
    : reject(
        "conflict",
        `after this restore, ${consentText(widened)} could wipe data that nobody has agreed to lose`,
        'first apply it with approval = "manual": aether apply FILE',
      );
}
