/** The steps of `aether network check` that the rows can decide. The handler makes the last one, a real connection. */
import { networkSettingsOf } from "../../cluster/cluster/port-policy.ts";
import { lastingPorts } from "../../delivery/discovery/address.ts";
import { entrances } from "../../delivery/ingress/state.ts";
import { reject, type Rejection } from "../../kernel/command.ts";
import type { Identity } from "../../kernel/event.ts";
import { tenantOf } from "../../kernel/tenancy.ts";
import type { World } from "../../kernel/world.ts";
import { fullNameOf } from "../../workloads/names/names.ts";
import type { Placement } from "../../workloads/placement/state.ts";
import { isReady } from "../../workloads/placement/instances.ts";
import { noWorkload } from "../../workloads/tenant/tenant-visibility.ts";
import { serviceIdOf, templateAt, workloads } from "../../workloads/workload/state.ts";
import { explainAccess } from "../address/explain.ts";
import { groupsOf } from "../address/membership.ts";
import { addressOf } from "../address/state.ts";
import { networkNodes, routerOf } from "../node/state.ts";
import type { ConnectRequest } from "../protocol/report.ts";
import { activePlacementsOf, isKnownTo, isOwn, workloadsOf } from "./refusals.ts";
import type { CheckRequest, CheckStep } from "./shapes.ts";
import { brokenPathsOf, isLost } from "./status.ts";
import { formatBrokenPath, formatRemedy } from "./wording.ts";

export interface CheckPlan {
  readonly from: string;
  readonly to: string;
  readonly port: number;
  readonly steps: readonly CheckStep[];
  /** The connection to try, and the node that tries it. Absent if a step has ended the check. */
  readonly trial?: { readonly node: string; readonly request: ConnectRequest; readonly isDeclared: boolean };
}

interface Port {
  /** As the person knows it. */
  readonly number: number;
  /** What the instance's address answers at. */
  readonly dialed: number;
  readonly name: string | undefined;
  readonly isUdp: boolean;
}

interface Way {
  readonly caller: Placement | "entrance";
  readonly callerNode: string;
  readonly callee: Placement;
  readonly port: Port;
}

type Outcome = Omit<CheckStep, "step">;

const passed = (message: string): Outcome => ({ verdict: "passed", message });
const failed = (message: string, hint: string): Outcome => ({ verdict: "failed", message, hint });

const rowSteps = [
  ["files", checkFiles],
  ["addresses", checkAddresses],
  ["views", checkViews],
  ["path", checkPath],
] as const;

export function planCheck(world: World, reader: Pick<Identity, "name">, request: CheckRequest): CheckPlan | Rejection {
  const way = findWay(world, reader, request);
  if ("rejected" in way) return way;
  const { caller, callee, port } = way;
  const steps: CheckStep[] = [];
  const plan = { from: nameOf(world, caller), to: nameOf(world, callee), port: port.number, steps };
  for (const [step, check] of rowSteps) {
    const outcome = check(world, way);
    steps.push({ step, ...outcome });
    if (outcome.verdict !== "passed") return plan;
  }
  const address = addressOf(world, callee.id)?.id;
  if (port.isUdp || address === undefined)
    return { ...plan, steps: [...steps, { step: "connect", verdict: "unknown", message: "a UDP port cannot be tried" }] };
  const from = caller === "entrance" ? caller : { placement: caller.id };
  const trial = { node: way.callerNode, request: { from, address, port: port.dialed }, isDeclared: port.name !== undefined };
  return { ...plan, trial };
}

function findWay(world: World, reader: Pick<Identity, "name">, request: CheckRequest): Way | Rejection {
  if (networkSettingsOf(world) === undefined)
    return reject("conflict", "the private network is off", "to turn it on: aether network count");
  // A workload may be called so.
  const isEntrance =
    request.from === "entrance" && !(isOwn(world, reader, "entrance") && workloadsOf(world, "entrance").length > 0);
  const caller = isEntrance ? "entrance" : findInstance(world, request.from, (id) => isOwn(world, reader, id));
  if (caller !== "entrance" && "rejected" in caller) return caller;
  // An entrance's rights are not a tenant's, so its people try them only on their own services.
  const mayName = isEntrance && tenantOf(reader) !== undefined ? isOwn : isKnownTo;
  const callee = findInstance(world, request.to, (id) => mayName(world, reader, id));
  if ("rejected" in callee) return callee;
  const port = findPort(world, callee, request.port, isEntrance);
  if ("rejected" in port) return port;
  const callerNode = caller === "entrance" ? findEntrance(world, callee.row.node) : caller.row.node;
  if (callerNode === undefined) return reject("conflict", "the cluster has no entrance", "see: aether ingress list");
  return { caller, callerNode, callee, port };
}

/** `name` is an id, with or without a slot. A ready instance is preferred. */
function findInstance(world: World, name: string, isVisible: (id: string) => boolean): Placement | Rejection {
  const [id = "", ...slotParts] = name.split(".");
  if (workloadsOf(world, id).length === 0 || !isVisible(id)) return noWorkload(id);
  const running = activePlacementsOf(world, id).filter(
    ({ row }) => row.report?.state.phase === "running" && (slotParts.length === 0 || row.slot === slotParts.join(".")),
  );
  const fullName = fullNameOf(world, id);
  const message = `${[fullName, ...slotParts].join(".")} is not running`;
  const found = running.find((placement) => isReady(world, placement)) ?? running[0];
  return found ?? reject("conflict", message, `see: aether workload show ${fullName}`);
}

/** One on another node than the callee's, since that tries a tunnel too. */
function findEntrance(world: World, calleeNode: string): string | undefined {
  const nodes = Array.from(world.all(entrances), ({ id }) => id).toSorted();
  return (
    nodes.find((node) => node !== calleeNode && !isLost(world, node)) ?? nodes.find((node) => !isLost(world, node)) ?? nodes[0]
  );
}

function findPort(world: World, callee: Placement, given: CheckRequest["port"], isEntrance: boolean): Port | Rejection {
  const workload = world.get(workloads, callee.row.workload)?.row;
  const declared = (workload && templateAt(workload, callee.row.revision))?.ports ?? [];
  const lasting = lastingPorts(declared);
  const ports = declared.map(({ name, protocol, to, host }, index) => {
    const number = lasting[index] ?? 0;
    const dialed = callee.row.report?.state.ports.find((bound) => bound.name === name)?.port ?? number;
    return { number, dialed, name, isUdp: protocol === "udp", spellings: [name, number, dialed, to, host] };
  });
  const wanted = given ?? (isEntrance ? groupsOf(world, callee.row).routedPorts?.[0] : undefined);
  const matching = ports.filter(({ spellings }) => wanted === undefined || spellings.includes(wanted));
  const port = matching.find(({ isUdp }) => !isUdp) ?? matching[0];
  if (typeof given === "number") return { dialed: given, name: undefined, isUdp: false, ...port, number: given };
  const lack = given === undefined ? "declares no port" : `has no port named ${given}`;
  return port ?? reject("invalid", `${nameOf(world, callee)} ${lack}`, "give the port's number");
}

const nameOf = (world: World, party: Way["caller"]): string =>
  party === "entrance" ? party : `${fullNameOf(world, serviceIdOf(world, party.row.workload))}.${party.row.slot}`;

function checkFiles(world: World, { caller, callee, port }: Way): Outcome {
  const verdict = explainAccess(world, caller === "entrance" ? caller : caller.row, callee.row, port.name ?? port.number);
  const way = `${nameOf(world, caller)} to reach ${nameOf(world, callee)} at port ${port.number}`;
  if (verdict.isAllowed) return passed(`the files allow ${way}`);
  const message = `the files do not allow ${way}`;
  if (verdict.reason === "not-routed") return failed(message, "no route leads to that port; see: aether ingress route list");
  const allow = verdict.allow && { ...verdict.allow, workload: fullNameOf(world, verdict.allow.workload) };
  return failed(message, formatRemedy({ reason: verdict.reason, allow }));
}

function checkAddresses(world: World, { caller, callee }: Way): Outcome {
  const parties = caller === "entrance" ? [callee] : [caller, callee];
  const lacking = parties.find(({ id }) => addressOf(world, id) === undefined);
  if (lacking === undefined)
    return passed(parties.map((party) => `${nameOf(world, party)} has ${addressOf(world, party.id)?.id}`).join(", "));
  const { node } = lacking.row;
  if (world.get(networkNodes, node)?.row.report?.state.state === "loopback")
    return { verdict: "unknown", message: `the workloads of ${node} are on loopback, outside the private network` };
  return failed(`${nameOf(world, lacking)} has no address`, `see: aether network status --node ${node}`);
}

/** A router takes each view that its agent gets, or reports a fault. */
function checkViews(world: World, { callerNode, callee }: Way): Outcome {
  const nodes = [...new Set([callerNode, callee.row.node])];
  for (const node of nodes) {
    const router = routerOf(world.get(networkNodes, node)?.row);
    const hint = `see: aether network status --node ${node}`;
    if (router === undefined) return failed(`${node} has no router`, hint);
    if (isLost(world, node)) return failed(`${node} is out of contact`, `see: aether node show ${node}`);
    if (router.fault !== undefined) return failed(`the router of ${node} has failed to take the newest rules`, hint);
  }
  return passed(`no fault in the rules of ${nodes.join(" and ")}`);
}

function checkPath(world: World, { callerNode, callee }: Way): Outcome {
  const calleeNode = callee.row.node;
  if (callerNode === calleeNode) return passed(`both are on ${calleeNode}`);
  const port = networkSettingsOf(world)?.port ?? 0;
  const findBroken = (node: string, peer: string): Outcome | undefined => {
    const path = brokenPathsOf(world, world.get(networkNodes, node)?.row).find((broken) => broken.peer === peer);
    return path && failed(formatBrokenPath(node, path, port), "check the firewalls and links between the two nodes");
  };
  const broken = findBroken(callerNode, calleeNode) ?? findBroken(calleeNode, callerNode);
  return broken ?? passed(`neither ${callerNode} nor ${calleeNode} reports the tunnel between them as broken`);
}
