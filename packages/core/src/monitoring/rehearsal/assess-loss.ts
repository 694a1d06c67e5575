/** Gives each application its verdict: the worst that happens to one of its services, to a service that they use, or to its data. */
import { byText } from "../../kernel/sort-steps.ts";
import { listNeededServices, listUsedServices } from "../../workloads/spec/bindings.ts";
import type { Aftermath } from "./aftermath.ts";
import { findFrozenWriters, listDataLosses, type DataLoss } from "./data-impact.ts";
import { assessEntrances } from "./entrance-impact.ts";
import { estimateStartMs, listInstanceImpacts } from "./instance-impact.ts";
import type { Loss, Outcome } from "./routes.ts";
import { returns, type Impact, type Subject } from "./subjects.ts";
import { longestDowntimeFirst, worstOutcomeFirst } from "./verdicts.ts";
import { describeRowsAtRisk } from "./rows-at-risk.ts";

/** The subjects that use or wait for each service. */
export type Dependents = ReadonlyMap<string, readonly { readonly subject: Subject }[]>;

interface Affected extends Impact {
  readonly subject: Subject;
}

export function indexDependents(subjects: readonly Subject[]): Dependents {
  const pairs = subjects.flatMap((subject) =>
    listNeededServices(subject.workload.row.spec.template).map((id) => ({ id, subject })),
  );
  return Map.groupBy(pairs, ({ id }) => id);
}

export function assessLoss(aftermath: Aftermath, subjects: readonly Subject[], dependents: Dependents, now: number): Loss {
  const frozen = findFrozenWriters(aftermath);
  const direct = subjects.flatMap((subject) =>
    listInstanceImpacts(subject, aftermath)
      .concat(frozen.get(subject.workload.id) ?? [])
      .map((impact) => ({ ...impact, subject })),
  );
  const entrances = assessEntrances(aftermath);
  const [ofEntrances] = entrances.impacts.toSorted(longestDowntimeFirst);
  const unreachable = ofEntrances
    ? subjects.filter(({ hasRoutes }) => hasRoutes).map((subject) => ({ ...ofEntrances, subject }))
    : [];

  const affected = [...direct, ...passOn(direct, dependents), ...unreachable].toSorted(longestDowntimeFirst);
  const impacts = Map.groupBy(affected, ({ subject }) => subject.application);
  const dataLosses = Map.groupBy(listDataLosses(aftermath, now), ({ application }) => application);
  const outcomes = [...new Set([...impacts.keys(), ...dataLosses.keys()])]
    .toSorted(byText)
    .map((application) => {
      const losses = dataLosses.get(application) ?? [];
      const ofStopped = losses.flatMap(({ wait }) => wait ?? []);
      const [worst] = [...(impacts.get(application) ?? []), ...ofStopped].toSorted(longestDowntimeFirst);
      return buildOutcome(application, worst, losses[0]);
    })
    .toSorted(worstOutcomeFirst);
  const notes = [...describeRowsAtRisk(aftermath, now), ...entrances.notes];
  return { nodes: aftermath.nodes, keepsQuorum: aftermath.keepsQuorum, outcomes, notes };
}

/** Follows the chain of `uses` upwards. The worst outage goes first, so each subject needs only one visit. */
function passOn(direct: readonly Affected[], dependents: Dependents): readonly Affected[] {
  const outages = direct.filter(({ availability }) => availability !== "serves").toSorted(longestDowntimeFirst);
  const restarted = new Set(outages.map(({ subject }) => subject));
  const passed = new Map<Subject, Affected>();
  for (const origin of outages) {
    const chain = [origin];
    // The loop also visits what it adds.
    for (const needed of chain) {
      for (const { subject } of dependents.get(needed.subject.id) ?? []) {
        const { template } = subject.workload.row.spec;
        const startsAfterIt = restarted.has(subject) && template.waitFor !== undefined;
        const isHarmed = startsAfterIt || listUsedServices(template).includes(needed.subject.id);
        if (!isHarmed || passed.has(subject) || subject === origin.subject) continue;
        const cause = `${subject.name} needs ${needed.subject.name}; ${origin.cause}`;
        const startMs = startsAfterIt ? estimateStartMs(subject) : 0;
        const impact =
          needed.afterMs === null ? { ...needed, cause } : returns(needed.afterMs + startMs, cause, needed.improvement);
        passed.set(subject, { ...impact, subject });
        chain.push({ ...impact, subject });
      }
    }
  }
  return [...passed.values()];
}

function buildOutcome(application: string, impact: Impact | undefined, data: DataLoss | undefined): Outcome {
  const availability = impact?.availability ?? "serves";
  // Once a volume has some copy, an outage without end matters more than the age of that copy.
  const isOutageWorse = availability === "waits" && data?.since !== null;
  return {
    application,
    verdict: data === undefined ? availability : "loses-data",
    availability,
    afterMs: impact?.afterMs ?? null,
    ...(impact?.isDownAlready && { isDownAlready: true }),
    dataSince: data?.since ?? null,
    causes: [data?.cause ?? [], impact?.cause ?? []].flat(),
    improvement: (isOutageWorse ? impact : (data ?? impact))?.improvement ?? null,
  };
}
