/** What an instance needs besides its own definition, and whether one of those fails: secrets, and the services that it uses. */
import { ServiceRemovalOrdered } from "../../delivery/application/events.ts";
import { services } from "../../delivery/application/state.ts";
import { tenantOf } from "../../kernel/tenancy.ts";
import { shellWord } from "../../kernel/text/shell-quote.ts";
import { activePlacementsOf, isKnownTo, isOwn, listRefusals } from "../../network/status/refusals.ts";
import { formatPort, formatRemedy } from "../../network/status/wording.ts";
import { fullNameOf } from "../../workloads/names/names.ts";
import { isReady } from "../../workloads/placement/instances.ts";
import { SecretVersionSeen } from "../../workloads/secret-version/events.ts";
import { SecretRemoved, SecretReverted, SecretSet } from "../../workloads/secret/events.ts";
import { secrets } from "../../workloads/secret/state.ts";
import { listNeededServices } from "../../workloads/spec/bindings.ts";
import type { Template } from "../../workloads/spec/spec.ts";
import { workloads } from "../../workloads/workload/state.ts";
import { askOperator, because, change, fault, link, restoreCommand, type Explanation, type Inquiry } from "./chain.ts";
import { workTopic, type Logged } from "./history.ts";
import { explainPath } from "./node-rules.ts";

/** A secret as the reader names it. */
export const secretName = ({ caller }: Inquiry, path: string): string => path.replace(`tenants/${tenantOf(caller)}/`, "");

/** Newest first. Of a secret in an outside store, the first version that the leader has seen is no change. */
export const listSecretChanges = ({ history }: Inquiry, path: string): readonly Logged[] => [
  ...history.of(`secret/${path}`, SecretSet, SecretRemoved, SecretReverted),
  ...history.of(`secret-version/${path}`, SecretVersionSeen).slice(0, -1),
];

/** `effect` goes on with the sentence. */
export function explainSecretChange(inquiry: Inquiry, logged: Logged, effect = ""): Explanation {
  const { type, id: path } = logged.event;
  const name = secretName(inquiry, path);
  if (type === SecretVersionSeen.type) {
    const seen = link(`secret-version/${path}`, `the secret ${name} changed in its store${effect}`, logged);
    return { ...change(inquiry, seen, undefined), next: "restore its earlier version in the store" };
  }
  const thing = `secret/${path}`;
  const last = link(thing, `the secret ${name} ${type === SecretRemoved.type ? "was removed" : "changed"}${effect}`, logged);
  const isFirstValue = inquiry.world.get(secrets, path)?.row.changes.length === 1;
  const undo = isFirstValue ? undefined : restoreCommand(inquiry, thing, logged);
  return { next: `aether secret set ${shellWord(name)} -`, ...change(inquiry, last, logged, undo) };
}

/** Why a service that is needed does not answer at all. */
export function explainOutage(id: string, inquiry: Inquiry): Explanation | undefined {
  const { world } = inquiry;
  const thing = `app-service/${id}`;
  if (!isOwn(world, inquiry.caller, id)) {
    // A tenant's own instance would notice this much. It would not notice whether another tenant has such a service.
    const answers = activePlacementsOf(world, id).some((placement) => isReady(world, placement));
    return answers ? undefined : fault(link(thing, `${id} does not answer, or does not exist`), askOperator);
  }
  if (world.get(services, id) === undefined && world.get(workloads, id) === undefined)
    return explainRemoval(id, inquiry) ?? fault(link(thing, `there is no service ${id}`), "deploy it, or correct `uses`");
  const explanation = inquiry.explainWork(id);
  return explanation?.gravity === "down" ? explanation : undefined;
}

/** For the cluster's own people: who has removed a service that has no row any more. */
export function explainRemoval(id: string, inquiry: Inquiry): Explanation | undefined {
  const thing = `app-service/${id}`;
  const [removal] = inquiry.world.get(services, id) ? [] : inquiry.history.of(workTopic(id), ServiceRemovalOrdered);
  return (
    removal &&
    change(inquiry, link(thing, `service ${id} was removed`, removal), removal, restoreCommand(inquiry, thing, removal))
  );
}

const nodesMax = 16;

export const nodesOf = ({ world }: Inquiry, id: string): readonly string[] =>
  [...new Set(activePlacementsOf(world, id).map(({ row }) => row.node))].slice(0, nodesMax);

/** For each needed service that is down, or that these nodes do not reach: why. */
export function listUnmetNeeds(template: Template, nodes: readonly string[], inquiry: Inquiry): readonly Explanation[] {
  return [...new Set(listNeededServices(template))].flatMap((id) => {
    const name = isOwn(inquiry.world, inquiry.caller, id) ? fullNameOf(inquiry.world, id) : id;
    const outage = explainOutage(id, inquiry);
    if (outage !== undefined) return because(link(outage.links[0]?.thing ?? "", `it uses ${name}`), outage);
    const path = isKnownTo(inquiry.world, inquiry.caller, id) ? explainPath(nodes, nodesOf(inquiry, id), inquiry) : undefined;
    return path === undefined ? [] : because(link(path.links[0]?.thing ?? "", `it does not reach ${name}, which it uses`), path);
  });
}

/** A connection of this service or workload that the private network has refused. */
export function explainRefusal(id: string, { world, caller }: Inquiry): Explanation | undefined {
  const name = fullNameOf(world, id);
  const refusal = listRefusals(world, caller, { workload: id }).find((each) => each.caller === name && !each.wasAllowed);
  if (refusal === undefined) return undefined;
  const text = `the private network refuses its connections to ${refusal.callee}, port ${formatPort(refusal)}`;
  return fault(link(`workload/${id}`, text), formatRemedy(refusal));
}
