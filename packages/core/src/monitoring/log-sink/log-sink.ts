/** The noun `log-sink` (docs/internals/monitoring.md). */
import { agentLifecycle, agents } from "../../cluster/agent/state.ts";
import { isAdmin, notAdmin } from "../../cluster/cluster/access.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { nothing, reject } from "../../kernel/command.ts";
import type { Condition } from "../../kernel/condition.ts";
import { decoded } from "../../kernel/declared-backup.ts";
import type { SecretGrant } from "../../kernel/domain.ts";
import { defineNoun, type BackupCodec } from "../../kernel/noun.ts";
import type { World } from "../../kernel/world.ts";
import { referencesIn } from "../../workloads/spec/secrets.ts";
import { RemoveLogSink, SetLogSink } from "./commands.ts";
import { logSinkEvents, LogSinkRemoved, LogSinkSet, LogSinkSpec } from "./events.ts";
import { logSinksInView } from "./view-key.ts";
import { logSinksMax } from "./protocol.ts";
import { logSinkRoutes } from "./routes.ts";
import { evolveLogSink, logSinks, type LogSinkRow } from "./state.ts";
import { showLogSink } from "./status.ts";

const list = "aether cluster log-sink list";

/** A sink gets what all tenants print, and all nodes connect to it. So only an admin aims one, also in a cluster without signers. */
const rules = [
  SetLogSink.decidedBy((world, { id, spec }, { actor }) => {
    if (!isAdmin(world, actor.name)) return notAdmin(world, actor.name, "change the log sinks");
    const row = world.get(logSinks, id)?.row;
    if (isSameJson(row?.spec, spec)) return nothing;
    if (row === undefined && world.count(logSinks) >= logSinksMax)
      return reject("too_many", `a cluster has at most ${logSinksMax} log sinks`, `see: ${list}`);
    return { events: [LogSinkSet.of(id, { spec })] };
  }),
  RemoveLogSink.decidedBy((world, { id }, { actor }) => {
    if (!isAdmin(world, actor.name)) return notAdmin(world, actor.name, "change the log sinks");
    if (world.get(logSinks, id) === undefined) return reject("not_found", `there is no log sink ${id}`, `see: ${list}`);
    return { events: [LogSinkRemoved.of(id, {})] };
  }),
];

const next = { when: "to see which nodes", command: list };

const byAgents = {
  forMs: 0,
  cost: (world: World) => 1 + world.countBy(agents, "has", "log-sink-trouble"),
};

const conditions: readonly Condition<LogSinkRow>[] = [
  {
    ...byAgents,
    name: "log-sink-lags",
    about: "a line has waited for a log sink for longer than the sink allows",
    severity: "warning",
    check(row, name, world) {
      const { state, fault } = showLogSink(world, name, row);
      if (state !== "lagging") return null;
      return { summary: `the log sink ${name} lags${fault === null ? "" : `: ${fault}`}`, next };
    },
  },
  {
    ...byAgents,
    name: "log-sink-gap",
    about: "within the last day, a node deleted lines before a log sink had them, or the sink refused some",
    severity: "critical",
    check: (row, name, world) =>
      showLogSink(world, name, row).gaps.count === 0 ? null : { summary: `the log sink ${name} has missed lines for good`, next },
  },
];

function secretPathsOf({ spec: { target } }: LogSinkRow): readonly string[] {
  const values = target.type === "otlp" ? target.headers.map(({ value }) => value) : [];
  return referencesIn(values, null).map(({ path }) => path);
}

export const logSinkGrant: SecretGrant = {
  pathsFor(world, agent) {
    const row = world.get(agents, agent)?.row;
    if (row === undefined || agentLifecycle(row) !== "active" || row.observeOnly === true) return [];
    return [...world.all(logSinks)].flatMap((sink) => secretPathsOf(sink.row));
  },
  usersOf: (world, path) =>
    [...world.all(logSinks)].flatMap(({ id, row }) => (secretPathsOf(row).includes(path) ? `log sink ${id}` : [])),
};

const backup: BackupCodec<LogSinkRow> = {
  folder: "log-sinks",
  // A cluster that is restored as a drill must not write into the real cluster's logs.
  boundToCluster: true,
  v: 1,
  upcast: {},
  wanted: ({ spec }) => spec,
  observed: ({ spec: _spec, ...observed }) => observed,
  row: (spec, observed) => ({ ...(observed as LogSinkRow), spec: spec as LogSinkSpec }),
  restore: (id, _now, wanted) =>
    wanted === undefined ? [LogSinkRemoved.of(id, {})] : decoded(LogSinkSpec, wanted, (spec) => [LogSinkSet.of(id, { spec })]),
};

export const logSink = defineNoun({
  ...logSinks,
  events: logSinkEvents,
  commands: rules,
  evolve: evolveLogSink,
  routes: [logSinkRoutes],
  view: { key: logSinksInView, to: "all", render: (row) => row },
  conditions,
  backup,
});
