/** The start of a volume's migration: the request, and the auction that finds its target. */
import { whyProtected } from "../protection/state.ts";
import { agents } from "../../cluster/agent/state.ts";
import { nothing, reject, type DecideContext, type Decision } from "../../kernel/command.ts";
import type { DomainEvent } from "../../kernel/event.ts";
import { replacedKeptMs } from "../../kernel/retention.ts";
import { sees, tenantOf } from "../../kernel/tenancy.ts";
import type { World } from "../../kernel/world.ts";
import { MoveRequest, type ChooseVolumeTarget, type MigrateVolume } from "../../storage/migration/commands.ts";
import { VolumeMigrationBegun } from "../../storage/migration/events.ts";
import { spareCopyHolders, volumeMigrations } from "../../storage/migration/state.ts";
import { volumes } from "../../storage/volume/state.ts";
import { tallyText } from "../../workloads/auction/reasons.ts";
import { isBidAnswer } from "../../workloads/bid/answer.ts";
import { noReservation, plus, uncheckedLack, type Reservation } from "../../workloads/bid/protocol.ts";
import { computeScore, noBidText } from "../../workloads/bid/score.ts";
import { MigrateInstance } from "../../workloads/migration/commands.ts";
import { poolRules } from "../../workloads/pool/state.ts";
import { findCandidate } from "../../workloads/scheduler/eligibility.ts";
import { reservationIn, Ledger, sumAccount } from "../../workloads/scheduler/ledger.ts";
import { listLeftBehind } from "../../workloads/scheduler/left-behind.ts";
import { noVolume } from "../../workloads/scheduler/tenant-visibility.ts";
import { needsIn } from "../../workloads/secret/needs.ts";
import { portKey } from "../../workloads/spec/needs.ts";
import { roomFor, storageKey } from "../../workloads/spec/storage.ts";
import { decideMigrate } from "../migration/choose.ts";
import { operatorsOnly, tenantChoiceRefusal } from "../migration/tenants.ts";
import { beginStep, endTarget, type Pass } from "../operation/move-target.ts";
import { readOperation } from "../operation/operation.ts";
import { operations, targetId, targets, type TargetRow } from "../operation/state.ts";
import { startOperation } from "../operation/wave-plan.ts";
import { copy, volumeMigration, whyWait, type MoveSpec } from "./kind.ts";
import { findOwner, planMove, whyNotTarget, type MovePlan } from "./plan.ts";

const defaultKeepMs = 86_400_000;
/** For so long an auction that lacks an answer is repeated. */
const patienceMs = 15_000;

/** Without an instance nothing would hold the volume to its tenant's pools. */
export function tenantMoveRefusal(world: World, request: MoveRequest, context: Pick<DecideContext, "actor" | "at">) {
  if (tenantOf(context.actor) === undefined) return null;
  const volume = world.get(volumes, request.volume);
  if (volume === undefined || !sees(context.actor, volume.row.tenant)) return noVolume(request.volume);
  if (findOwner(world, volume).spec === undefined) return operatorsOnly("migrate a volume that no instance has");
  return tenantChoiceRefusal(world, request, context);
}

export function decideMove(world: World, command: typeof MigrateVolume.Type, context: DecideContext): Decision {
  const { id, to, bytesPerSecond, keepMs = defaultKeepMs } = command;
  const request = Object.fromEntries(Object.entries(command).filter(([key]) => key in MoveRequest.fields)) as MoveRequest;
  const plan = tenantMoveRefusal(world, request, context) ?? planMove(world, request);
  if ("rejected" in plan) return plan;
  if (world.get(volumeMigrations, id) !== undefined) return reject("conflict", `migration ${id} exists`, "choose another id");
  if (plan.mode === "live")
    return decideMigrate(
      world,
      MigrateInstance.of(id, { placement: plan.user?.id ?? "", to, bytesPerSecond, verify: true, keepMs }),
    );
  const spec = { request, from: plan.from, volumes: plan.volumes.map((each) => each.id), instance: plan.instance };
  return startOperation(world, volumeMigration, id, { spec, targets: [{ node: plan.from }], policy: { waves: [] } });
}

/** A migration that waits for its auction. The source is asked too, for `copierNeeds`. */
export interface MoveLot {
  readonly spec: MoveSpec;
  readonly target: TargetRow;
  readonly plan: MovePlan;
  readonly needs: readonly string[];
  /** What the instance takes on another node. */
  readonly reservation: Reservation;
}

export function findMoveLot(world: World, id: string): MoveLot | undefined {
  const row = world.get(operations, id)?.row;
  if (row?.kind !== volumeMigration.name || row.stopped !== null || row.paused !== null) return undefined;
  const spec = row.spec as MoveSpec;
  const target = world.get(targets, targetId(id, spec.from))?.row;
  if (target?.state !== "preparing" || whyWait(world, spec) !== null) return undefined;
  const plan = planMove(world, spec.request);
  if ("rejected" in plan || plan.mode === "live") return undefined;
  const moving = plan.to === plan.from ? undefined : plan.spec;
  const needs = [
    // The spec may name drivers that the volumes have left.
    ...(moving === undefined ? [] : needsIn(world, moving, plan.workload).filter((need) => !need.startsWith("driver:"))),
    ...plan.volumes.flatMap((each) => [`driver:${storageKey(each.to)}`, `no-volume:${storageKey(each.to)}:${each.id}`]),
    ...copierNeeds(plan),
  ];
  const reservation = moving === undefined ? noReservation : reservationIn(world, moving.template);
  return { spec, target, plan, needs: [...new Set(needs)], reservation };
}

/** A raw disk is copied without rsync. The folder of a qcow2 image or of the firmware is not. */
const copierNeeds = ({ volumes: moves, spec }: MovePlan): readonly string[] =>
  spec?.template.vm !== undefined &&
  (spec.template.vm.firmware ?? spec.template.vm.tpm) === undefined &&
  moves.every(({ from }) => from.driver !== "qcow2")
    ? []
    : ["program:rsync"];

export function decideTarget(world: World, command: typeof ChooseVolumeTarget.Type, { at }: DecideContext): Decision {
  const { id, answers, selection } = command;
  const lot = findMoveLot(world, command.id);
  const stored = world.get(operations, command.id);
  // A bid says nothing about a need that its request did not name.
  if (lot === undefined || stored === undefined || lot.needs.some((need) => !command.needs.includes(need))) return nothing;
  const { plan } = lot;
  const pass = { world, operation: readOperation(world, [volumeMigration], stored), now: at } satisfies Pass;
  const nodes = plan.to === null ? selection.nodes.filter((node) => node !== plan.from) : [plan.to];
  const scored = nodes.map((node) => ({ node, score: scoreOrLack(world, lot, node, answers[node]) }));
  const able = scored.flatMap(({ node, score }) => (typeof score === "number" ? { node, score } : []));
  const [best] = able.toSorted((a, b) => b.score - a.score);
  const sourceLack = lackIn(answers[plan.from], copierNeeds(plan));
  if (best !== undefined && sourceLack === null)
    return { events: [beginMove(world, id, lot, best.node), ...beginStep(pass, lot.target, copy)] };
  if ([plan.from, ...nodes].some((node) => isLate(answers[node])) && at < lot.target.since + patienceMs) return nothing;
  const lacks = [...scored.slice(0, 3).map(({ node, score }) => `${node}: ${score}`), ...selection.others.map(tallyText)];
  const why = sourceLack === null ? ["no node can take it", ...lacks].join("; ") : `it cannot be sent: ${sourceLack}`;
  return { events: endTarget(pass, lot.target, "failed", why).events };
}

const isLate = (answer: unknown): boolean => !isBidAnswer(answer) || Object.values(answer.lacks).includes(uncheckedLack);

const lackIn = (answer: unknown, needs: readonly string[]): string | null =>
  isBidAnswer(answer) ? (needs.flatMap((need) => answer.lacks[need] ?? [])[0] ?? null) : "it does not answer";

function scoreOrLack(world: World, { plan, needs, reservation }: MoveLot, node: string, answer: unknown): number | string {
  const candidate = findCandidate(world, node);
  const lack = whyNotTarget(world, plan, node) ?? whyProtected(world, node) ?? lackIn(answer, needs);
  if (lack !== null || candidate === undefined || !isBidAnswer(answer)) return lack ?? "it has left the cluster";
  if (plan.volumes.some(({ id }) => spareCopyHolders(world, id).includes(node))) return "it has not yet deleted an earlier copy";
  const ports = node === plan.from ? [] : (plan.spec?.template.ports ?? []);
  const taken = ports.find(({ host, protocol }) => host && new Ledger(world).isPortTaken(node, portKey(host, protocol)));
  if (taken !== undefined) return `another instance has port ${taken.host}`;
  const demand = plan.volumes.reduce((sum, { to, sizeBytes }) => plus(sum, roomFor(to, sizeBytes)), reservation);
  const supply = { offer: answer.offer, reserved: sumAccount(world, "node", node).reserved, limits: candidate.profile.limits };
  const score = computeScore(demand, supply, poolRules(world, candidate.pool));
  return typeof score === "number" ? score : noBidText(score);
}

function beginMove(world: World, id: string, { plan, spec, reservation }: MoveLot, node: string): DomainEvent {
  const partyOf = (name: string) => {
    const { incarnation = 0, key } = world.get(agents, name)?.row ?? {};
    return { node: name, incarnation, key: key ?? "" };
  };
  const { cpuMillis, memoryBytes, diskBytes } = reservation;
  const { bytesPerSecond = null, keepMs = defaultKeepMs } = spec.request;
  return VolumeMigrationBegun.of(id, {
    source: partyOf(plan.from),
    target: partyOf(node),
    mode: plan.mode,
    volumes: plan.volumes,
    instance: { cpuMillis, memoryBytes, diskBytes },
    bytesPerSecond,
    keepMs: listLeftBehind(world, plan.volumes).length === 0 ? keepMs : Math.max(keepMs, replacedKeptMs),
  });
}
