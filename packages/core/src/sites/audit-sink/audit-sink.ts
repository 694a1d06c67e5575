/** The noun `audit-sink` (docs/internals/sites.md). */
import { isSameJson } from "../../kernel/canonical-json.ts";
import { nothing, reject } from "../../kernel/command.ts";
import type { Condition } from "../../kernel/condition.ts";
import { decoded } from "../../kernel/declared-backup.ts";
import { defineNoun, type BackupCodec } from "../../kernel/noun.ts";
import { RemoveAuditSink, ReportAuditSink, SetAuditSink, SkipAuditEntries } from "./commands.ts";
import { AuditSinkRemoved, AuditSinkReported, AuditSinkSet, AuditSinkSkipped, sinkEvents, SinkSpec } from "./events.ts";
import { auditSinkRoutes } from "./routes.ts";
import { auditSinks, evolveSink, isLagging, type SinkRow } from "./state.ts";

const sinksMax = 8;
const list = "aether cluster audit sink list";

const rules = [
  SetAuditSink.decidedBy((world, { id, spec }) => {
    if (isSameJson(world.get(auditSinks, id)?.row.spec, spec)) return nothing;
    const others = [...world.all(auditSinks)].filter((other) => other.id !== id);
    if (others.length >= sinksMax) return reject("too_many", `a cluster has at most ${sinksMax} audit sinks`, `see: ${list}`);
    // A file system that hangs keeps one of the member's few threads for files, which its log needs too.
    if (spec.target.type === "file" && others.some(({ row }) => row.spec.target.type === "file"))
      return reject("conflict", "a cluster has at most one audit sink that is a file", `see: ${list}`);
    return { events: [AuditSinkSet.of(id, { spec })] };
  }),
  RemoveAuditSink.decidedBy((world, { id }) =>
    world.get(auditSinks, id) === undefined
      ? reject("not_found", `there is no audit sink ${id}`, `see: ${list}`)
      : { events: [AuditSinkRemoved.of(id, {})] },
  ),
  ReportAuditSink.decidedBy((world, { id, revision, cursor, behindSince, fault }) => {
    const row = world.get(auditSinks, id)?.row;
    if (row?.revision !== revision || cursor < row.cursor) return nothing;
    const isKnown = cursor === row.cursor && behindSince === row.behindSince && fault === row.fault;
    return isKnown ? nothing : { events: [AuditSinkReported.of(id, { cursor, behindSince, fault })] };
  }),
  SkipAuditEntries.decidedBy((world, { id, revision, from, to }) => {
    const row = world.get(auditSinks, id)?.row;
    return row?.revision === revision && to > row.cursor ? { events: [AuditSinkSkipped.of(id, { from, to })] } : nothing;
  }),
];

const next = { when: "to see how far it has got", command: list };
const gapAlertMs = 86_400_000;

const conditions: readonly Condition<SinkRow>[] = [
  {
    name: "audit-sink-lags",
    about: "an entry has waited for an audit sink for longer than the sink allows",
    severity: "warning",
    forMs: 0,
    recheckMs: 5_000,
    check(row, name, _world, now) {
      // Only an unknown condition is checked again as time passes.
      if (!isLagging(row, now)) return row.behindSince === null ? null : "unknown";
      const cause = row.fault === null ? "" : `: ${row.fault}`;
      const effect = row.spec.gate ? "; risky operations wait" : "";
      return { summary: `the audit sink ${name} lags${cause}${effect}`, next };
    },
  },
  {
    name: "audit-sink-gap",
    about: "within the last day, entries were compacted before an audit sink had them",
    severity: "critical",
    forMs: 0,
    recheckMs: 600_000,
    check: ({ gap }, name, _world, now) =>
      gap === null || now - gap.at >= gapAlertMs ? null : { summary: `the audit sink ${name} has missed entries for good`, next },
  },
];

const backup: BackupCodec<SinkRow> = {
  folder: "audit-sinks",
  // A cluster that is restored as a drill must not write into the real cluster's copy.
  boundToCluster: true,
  v: 1,
  upcast: {},
  wanted: ({ spec }) => spec,
  observed: ({ spec: _spec, ...observed }) => observed,
  row: (spec, observed) => ({ ...(observed as SinkRow), spec: spec as SinkSpec }),
  restore: (id, _now, wanted) =>
    wanted === undefined
      ? "a restore does not end an audit: aether cluster audit sink remove NAME does it"
      : decoded(SinkSpec, wanted, (spec) => [AuditSinkSet.of(id, { spec })]),
};

export const auditSink = defineNoun({
  ...auditSinks,
  events: sinkEvents,
  commands: rules,
  evolve: evolveSink,
  routes: [auditSinkRoutes],
  conditions,
  backup,
});
