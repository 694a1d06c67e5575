/** From a request and the nodes' facts to the plan of a flip, and its start. */
import { reject, type Rejection } from "../../kernel/command.ts";
import type { World } from "../../kernel/world.ts";
import { planOperation, startOperation, targetRefusal, type OperationRequest } from "../../maintenance/operation/wave-plan.ts";
import { auditGate } from "../audit-sink/state.ts";
import type { Bond } from "../facts/events.ts";
import { bondsOf } from "../facts/fresh.ts";
import { isUnknown } from "../facts/protocol.ts";
import { nodeFacts } from "../facts/state.ts";
import { thresholdsOf } from "../profile/state.ts";
import { confirmWithinMsMax, deviceNamePattern, FlipBond, type FlipRequest } from "./commands.ts";
import { findObstacle, findOtherWork } from "./gates.ts";
import { bondFlip } from "./kind.ts";
import { flipModes } from "./protocol.ts";
import type { FlipPlan, FlipSpec } from "./spec.ts";

/** The link's timeout is about half a lease: where the members are reached over the bond, a link that fails stops no singleton. */
const defaults = { udpPort: 7_479, confirmWithinMs: 60_000, linkTimeoutMs: 8_000, maxLossPercent: 1 };
const refusal = (why: string, hint = "see: aether site status"): Rejection => reject("conflict", why, hint);

export function planFlip(world: World, asked: FlipRequest, now: number): FlipPlan | Rejection {
  const request = buildRequest(world, asked);
  if ("rejected" in request) return request;
  const plan = planOperation(world, bondFlip, request);
  if ("rejected" in plan) return plan;
  const { spec } = request;
  const waitsFor = auditGate(world, now)?.why ?? findOtherWork(world, spec);
  return { ...spec, digest: plan.digest, windows: plan.policy.windows, waitsFor };
}

export const flipRules = [
  FlipBond.decidedBy((world, command) => {
    const request = buildRequest(world, command);
    const { id, digest, reason = "" } = command;
    return "rejected" in request ? request : startOperation(world, bondFlip, id, { ...request, digest, reason });
  }),
];

function buildRequest(world: World, asked: FlipRequest): OperationRequest<FlipSpec> | Rejection {
  const { bond, to, windows = [] } = asked;
  const nodes = asked.nodes?.length ? asked.nodes : nodesWith(world, bond);
  if (nodes.length === 0) return reject("not_found", `no node has a bond ${bond}`, "see: aether site status");
  if (new Set(nodes).size !== 2) {
    const found = asked.nodes?.length ? "" : `, and ${nodes.length} ${nodes.length === 1 ? "node has" : "nodes have"} ${bond}`;
    return reject(
      "invalid",
      `a flip takes the two ends of a link${found}`,
      "name them: --node A --node B; see: aether site status",
    );
  }
  const ends: FlipSpec["ends"][number][] = [];
  const modes: string[] = [];
  for (const [at, node] of nodes.entries()) {
    const found = targetRefusal(world, bondFlip, node) ?? findBond(world, node, bond);
    if ("rejected" in found) return found;
    const end = planEnd(node, found, to, asked.primary?.[at] ?? asked.primary?.[0]);
    if ("rejected" in end) return end;
    ends.push(end);
    modes.push(found.mode);
  }
  if (modes[0] !== modes[1])
    return refusal(`${bond} is ${modes[0]} on ${nodes[0]} and ${modes[1]} on ${nodes[1]}`, "see docs/runbooks/bond-flip.md");
  const from = flipModes.find((mode) => mode === modes[0]);
  if (from === undefined) return refusal(`${bond} has the mode ${modes[0]}`, `a flip goes between ${flipModes.join(", ")}`);
  if (from === to) return refusal(`${bond} has the mode ${to} already`);
  const spec: FlipSpec = { bond, from, to, ends: ends.toSorted((a, b) => (a.node < b.node ? -1 : 1)), ...limitsOf(world, asked) };
  if (spec.confirmWithinMs <= spec.linkTimeoutMs) {
    const isRuled = spec.confirmWithinMs === thresholdsOf(world).flipConfirmWithinMs;
    const hint = isRuled ? "lower --link-timeout: the site's profile allows no more time" : "raise --confirm-within";
    return reject("invalid", "the time for the confirmation must be longer than the link's timeout", hint);
  }
  const obstacle = findObstacle(world, spec);
  if (obstacle !== null) return refusal(obstacle.why);
  return { spec, targets: spec.ends.map(({ node }) => ({ node })), policy: { waves: [], maxUnavailable: 2, windows } };
}

/** By their last facts, fresh or not: a node that is silent must be refused, and not be left out. */
const nodesWith = (world: World, bond: string): readonly string[] =>
  [...world.all(nodeFacts)]
    .filter(({ row: { report } }) => {
      const bonds = report?.facts.bonds ?? [];
      return !isUnknown(bonds) && bonds.some(({ name }) => name === bond);
    })
    .map(({ id }) => id)
    .toSorted();

function findBond(world: World, node: string, name: string): Bond | Rejection {
  const bonds = bondsOf(world, node);
  if (isUnknown(bonds)) return refusal(`the bonds of ${node} are unknown: ${bonds.unknown}`);
  return (
    bonds.find((bond) => bond.name === name) ?? reject("not_found", `${node} has no bond ${name}`, "see: aether site status")
  );
}

function planEnd(node: string, bond: Bond, to: string, named: string | undefined): FlipSpec["ends"][number] | Rejection {
  const ports = bond.ports.map(({ name }) => name).toSorted();
  if (ports.length < 2) return refusal(`${bond.name} of ${node} has fewer than two ports`);
  if (!ports.every((port) => deviceNamePattern.test(port)))
    return refusal(`a port of ${bond.name} of ${node} has an unusual name`, "name ports with letters, digits and _ . -");
  if (to !== "active-backup")
    return named === undefined
      ? { node, ports, primary: null }
      : reject("invalid", `${to} has no primary port`, "leave --primary out");
  const primary = named ?? ports[0] ?? "";
  return ports.includes(primary)
    ? { node, ports, primary }
    : reject("invalid", `${primary} is no port of ${bond.name} of ${node}`, `it has ${ports.join(", ")}`);
}

/** A profile's time for the confirmation is the site's rule, so a request can only shorten it. */
function limitsOf(world: World, asked: FlipRequest) {
  const { flipConfirmWithinMs: ruled, flipMaxLossPercent } = thresholdsOf(world);
  return {
    udpPort: asked.udpPort ?? defaults.udpPort,
    confirmWithinMs: Math.min(asked.confirmWithinMs ?? ruled ?? defaults.confirmWithinMs, ruled ?? Infinity, confirmWithinMsMax),
    linkTimeoutMs: asked.linkTimeoutMs ?? defaults.linkTimeoutMs,
    maxLossPercent: flipMaxLossPercent ?? defaults.maxLossPercent,
  };
}
