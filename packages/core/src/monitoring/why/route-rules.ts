/** What can be wrong on the way from a visitor to a service whose instances are ready. */
import { ServiceReleased, ServiceRemovalOrdered } from "../../delivery/application/events.ts";
import { services } from "../../delivery/application/state.ts";
import { CertificateWanted } from "../../delivery/certificate/events.ts";
import { givenFault } from "../../delivery/certificate/given-fault.ts";
import { certificates, inspectionOf, pathOf, type CertificateRow } from "../../delivery/certificate/state.ts";
import { DeploymentRequested } from "../../delivery/deployment/events.ts";
import { EntranceClosed, EntranceCloseOrdered } from "../../delivery/ingress/events.ts";
import { entrances } from "../../delivery/ingress/state.ts";
import { deploymentId } from "../../delivery/release/release.ts";
import { RoutingMaintenanceSet } from "../../delivery/routing/events.ts";
import { cloudCertificateProblem } from "../../delivery/cloud-certificate/show.ts";
import { cloudCertificates } from "../../delivery/cloud-certificate/state.ts";
import { hasCloudTls } from "../../delivery/routing/features.ts";
import { passwordPathsOf } from "../../delivery/routing/guards.ts";
import { isHttp, routeText } from "../../delivery/routing/plan.ts";
import type { Route } from "../../delivery/routing/spec.ts";
import { routings } from "../../delivery/routing/state.ts";
import { isSameJson } from "../../kernel/canonical-json.ts";
import { sees } from "../../kernel/tenancy.ts";
import { dayText } from "../../kernel/text/day-text.ts";
import { shellWord } from "../../kernel/text/shell-quote.ts";
import type { Stored } from "../../kernel/world.ts";
import { fullNameOf } from "../../workloads/names/names.ts";
import { secrets } from "../../workloads/secret/state.ts";
import { changedReleaseKeys, formatKeys } from "../../delivery/release/changed-keys.ts";
import { askOperator, because, change, fault, isMild, isTenant, link, restoreCommand, startOfStreak } from "./chain.ts";
import type { Explanation, Inquiry, Rule } from "./chain.ts";
import { correctBlueprint, eventsOfService } from "./definitions.ts";
import { entrancesTopic, hostTopic, workTopic, type Logged } from "./history.ts";
import { explainSecretChange, listSecretChanges, nodesOf, secretName } from "./needs.ts";
import { absenceRules, explainNode, explainPath, failedEntrance } from "./node-rules.ts";

export interface Routed {
  /** The id of the service, and of its routing. */
  readonly service: string;
  /** Those that the question is about; at least one. */
  readonly routes: readonly Route[];
}

const titleOf = ({ routes: [first] }: Routed): string => (first === undefined ? "" : routeText(first));

const maintenance: Rule<Routed> = (routed, inquiry) => {
  const { service } = routed;
  if (inquiry.world.get(routings, service)?.row.maintenance === undefined) return undefined;
  const [order] = eventsOfService(inquiry, service, RoutingMaintenanceSet);
  const name = fullNameOf(inquiry.world, service);
  const begun = link(`routing/${service}`, `maintenance was turned on for ${name}`, order);
  const cause = change(inquiry, begun, order, `aether ingress maintenance off ${name}`);
  return because(link(`routing/${service}`, `${titleOf(routed)} answers 503`), cause);
};

export const noEntrance: Rule<Routed> = (routed, inquiry) => {
  if ([...inquiry.world.all(entrances)].some(({ row }) => !row.closing)) return undefined;
  const symptom = link(`routing/${routed.service}`, `${titleOf(routed)} cannot be reached: no node is an entrance`);
  // An entrance on a silent node is closed at once, and any other by its node's receipt.
  const closings = isTenant(inquiry) ? [] : inquiry.history.of(entrancesTopic, EntranceCloseOrdered, EntranceClosed);
  const order = closings.find(({ actor }) => actor.role === "operator");
  if (order === undefined) return fault(symptom, isTenant(inquiry) ? askOperator : "aether ingress open NODE");
  const thing = `entrance/${order.event.id}`;
  const closed = link(thing, `the entrance on ${order.event.id} was closed`, order);
  return because(symptom, change(inquiry, closed, order, restoreCommand(inquiry, thing, order)));
};

export const failingEntrance: Rule<Routed> = (routed, inquiry) => {
  const open = [...inquiry.world.all(entrances)].filter(({ row }) => !row.closing).toSorted((a, b) => (a.id < b.id ? -1 : 1));
  const targets = nodesOf(inquiry, routed.service);
  const failures = open.flatMap(({ id: node, row }) => {
    const own = explainNode(node, inquiry, [...absenceRules, failedEntrance]);
    const unreached = own === undefined ? targets.filter((target) => explainPath([node], [target], inquiry) !== undefined) : [];
    const cause = own ?? explainPath([node], unreached, inquiry);
    // An entrance that serves reports the faults of all hosts in one message.
    const message = row.report?.state.message ?? "";
    const isOfOthers =
      cause !== undefined &&
      isMild(cause) &&
      !routed.routes.some((route) => message.includes(isHttp(route) ? ` ${route.host}` : `${route.port}`));
    return cause === undefined || isOfOthers
      ? []
      : { node, cause, unreached, servesNobody: own !== undefined || unreached.length === targets.length };
  });
  const grave = failures.filter(({ cause }) => !isMild(cause));
  const [first] = [...grave, ...failures];
  if (first === undefined) return undefined;
  const isCutOff = grave.filter(({ servesNobody }) => servesNobody).length === open.length;
  const name = fullNameOf(inquiry.world, routed.service);
  const risk =
    first.unreached.length === 0
      ? `may fail at the entrance on ${first.node}`
      : `may fail: the entrance on ${first.node} does not reach ${name} on ${first.unreached.join(", ")}`;
  const text = `${titleOf(routed)} ${isCutOff ? "cannot be reached" : risk}`;
  // An entrance is drained on purpose, and the others serve.
  const isPlanned = !isCutOff && first.cause.cause === "change";
  const gravity = first.cause.gravity ?? (isCutOff ? undefined : "partial");
  return because(link(`routing/${routed.service}`, text), first.cause, isPlanned ? "mild" : gravity);
};

const badCloudCertificate: Rule<Routed> = ({ routes }, inquiry) =>
  routes.filter(hasCloudTls).flatMap(({ host }) => {
    const stored = inquiry.world.get(cloudCertificates, host);
    if (stored === undefined) return [];
    const { status, attachedAt, replaced } = stored.row;
    const isServed = status?.isAttached === true && inquiry.now < (status.certificate?.notAfter ?? Infinity);
    const problem = cloudCertificateProblem(inquiry.world, host, stored.row, inquiry.now);
    if (isServed || problem === "") return [];
    const thing = `cloud-certificate/${host}`;
    const next = "aether ingress tls list";
    // The leader deletes a replaced certificate as soon as it can serve nobody.
    if (attachedAt === undefined || replaced.length === 0)
      return [fault(link(thing, `the load balancer lacks the certificate of ${host}: ${problem}`, stored), next)];
    const symptom = link(thing, `the load balancer still shows the earlier certificate of ${host}`);
    return [because(symptom, fault(link(thing, problem, stored), next), "mild")];
  })[0];

const badCertificate: Rule<Routed> = ({ routes }, inquiry) =>
  routes
    .flatMap((route) => (isHttp(route) && route.tls !== undefined ? (inquiry.world.get(certificates, route.host) ?? []) : []))
    .flatMap((certificate) => explainCertificate(certificate, inquiry) ?? [])[0];

export const explainCertificate: Rule<Stored<CertificateRow>> = (certificate, inquiry) => {
  const { id: host, row } = certificate;
  if (row.source === "secret") return explainGivenCertificate(certificate, inquiry);
  const thing = `certificate/${host}`;
  const hasExpired = row.issued !== null && inquiry.now >= row.issued.notAfter;
  const next = `aether ingress tls renew ${shellWord(host)}`;
  const expiry =
    row.issued &&
    link(thing, `the certificate of ${host} has expired on ${dayText(row.issued.notAfter)}`, { at: row.issued.notAfter });
  if (row.failure === null) return hasExpired && expiry !== null ? fault(expiry, next) : undefined;
  const refusal = fault(link(thing, `${row.failure.issuer} has not issued one: ${row.failure.message}`, certificate), next);
  if (expiry === null) return because(link(thing, `${host} has no certificate`), refusal);
  return hasExpired
    ? because(expiry, refusal)
    : because(link(thing, `the certificate of ${host} is not renewed`), refusal, "mild");
};

function explainGivenCertificate(certificate: Stored<CertificateRow>, inquiry: Inquiry): Explanation | undefined {
  const { id: host, row } = certificate;
  const inspection = inspectionOf(row);
  const why = inspection && givenFault(inspection, host, inquiry.now);
  if (inspection === null || why === null) return undefined;
  const path = pathOf(row.secret);
  const next = `with a new certificate and its key: aether secret set ${shellWord(secretName(inquiry, path))} -`;
  const text = `the certificate for ${host} ${why}`;
  const [set] = listSecretChanges(inquiry, path);
  // A certificate that was good when it was set has only run out, and the value before it is older still.
  if (inspection.kind === "read" && (set === undefined || givenFault(inspection, host, set.at) === null))
    return fault(
      link(`certificate/${host}`, text, inquiry.now >= inspection.notAfter ? { at: inspection.notAfter } : certificate),
      next,
    );
  const [wanted] = inquiry.history.of(`certificate/${host}`, CertificateWanted);
  const symptom = link(`certificate/${host}`, text, wanted ?? certificate);
  return set === undefined ? fault(symptom, next) : because(symptom, { ...explainSecretChange(inquiry, set), next });
}

/** The leader releases what needs new instances, and a person has requested that before. Any other event is its own request. */
function findRequest(logged: Logged, requests: readonly Logged[]): Logged {
  if (logged.event.type !== ServiceReleased.type || logged.actor.role !== "member") return logged;
  const { id, release } = logged.event as typeof ServiceReleased.Type;
  return requests.find(({ event, index }) => index < logged.index && event.id === deploymentId(id, release.number)) ?? logged;
}

/** An allow list is there on purpose, so only a new one is a finding. */
const newAllowListMs = 86_400_000;

/** It offers no undo of its own: a release that is taken back would open the route again without saying so. */
const narrowedAllowList: Rule<Routed> = ({ service, routes }, inquiry) => {
  const releases = eventsOfService(inquiry, service, ServiceReleased);
  for (const route of routes) {
    const { allow } = route;
    if (allow === undefined) continue;
    const routeIn = (logged?: (typeof releases)[number]) =>
      logged?.event.release.routes.find((each) => routeText(each) === routeText(route));
    const start = startOfStreak(releases, (logged) => isSameJson(routeIn(logged)?.allow, allow));
    const before = start && routeIn(releases[releases.indexOf(start) + 1]);
    if (start === undefined || before === undefined || inquiry.now - start.at > newAllowListMs) continue;
    const dropped = before.allow?.filter((network) => !allow.includes(network));
    if (dropped?.length === 0) continue;
    const origin = findRequest(start, eventsOfService(inquiry, service, DeploymentRequested));
    const thing = `routing/${service}`;
    const refusal = `${routeText(route)} ${isHttp(route) ? "answers 403 to" : "refuses"} every visitor from outside ${allow.join(", ")}`;
    const what = dropped === undefined ? "gave that route an allow list" : `took ${dropped.join(", ")} off its allow list`;
    const cause = change(inquiry, link(thing, `a deployment of ${fullNameOf(inquiry.world, service)} ${what}`, origin), origin);
    const next = "if that is not meant, correct `allow` in the Compose file or blueprint, and deploy it";
    return because(link(thing, refusal, start), { next, ...cause }, "mild");
  }
  return undefined;
};

/** For so long a change is shown that sends visitors elsewhere or turns them away. No service counts those requests. */
const newDetourMs = 3_600_000;

/** Another application has taken a path of a host from the one that served it. Both are told. */
const takenPath: Rule<Routed> = ({ service, routes }, inquiry) => {
  const { world, caller, now } = inquiry;
  const applicationOf = (id: string) => world.get(services, id)?.row.application;
  const sinceOf = ({ id, route }: { readonly id: string; readonly route: Route }) =>
    startOfStreak(eventsOfService(inquiry, id, ServiceReleased), ({ event }) =>
      event.release.routes.some((each) => routeText(each) === routeText(route)),
    );
  const pairs = routes.filter(isHttp).flatMap((own) =>
    world
      .by(routings, "host", own.host)
      .filter(({ id, row }) => applicationOf(id) !== applicationOf(service) && sees(caller, row.routing.tenant))
      .flatMap(({ id, row }) =>
        row.routing.routes.filter(isHttp).flatMap((route) => (route.host === own.host ? { id, route } : [])),
      )
      .map((other) => [{ id: service, route: own }, other].toSorted((a, b) => a.route.path.length - b.route.path.length)),
  );
  for (const [outer, inner] of pairs) {
    if (outer === undefined || inner?.route.path.startsWith(outer.route.path.replace(/\/?$/, "/")) !== true) continue;
    const start = sinceOf(inner);
    if (start === undefined || now - start.at > newDetourMs) continue;
    const origin = findRequest(start, eventsOfService(inquiry, inner.id, DeploymentRequested));
    if (origin.index < (sinceOf(outer)?.index ?? 0)) continue;
    const thing = `routing/${inner.id}`;
    const taker = fullNameOf(world, inner.id);
    const symptom = link(
      thing,
      `${routeText(inner.route)} goes to ${taker}, and no longer to ${fullNameOf(world, outer.id)}`,
      start,
    );
    const cause = change(inquiry, link(thing, `a deployment of ${taker} added that route`, origin), origin);
    return because(
      symptom,
      { next: `if that is not meant, take the route out of the blueprint of ${taker}, and deploy it`, ...cause },
      "mild",
    );
  }
  return undefined;
};

const changedPasswords: Rule<Routed> = ({ service, routes }, inquiry) => {
  const routing = inquiry.world.get(routings, service)?.row;
  for (const route of routes) {
    const [path] = passwordPathsOf({ tenant: routing?.routing.tenant ?? null, routes: [route] });
    const [set] = path === undefined ? [] : listSecretChanges(inquiry, path);
    if (
      set === undefined ||
      inquiry.now - set.at > newDetourMs ||
      inquiry.world.get(secrets, set.event.id)?.row.changes.length === 1
    )
      continue;
    const symptom = link(
      `routing/${service}`,
      `${routeText(route)} has other passwords, and answers 401 to one that was taken away`,
    );
    return because(symptom, explainSecretChange(inquiry, set), "mild");
  }
  return undefined;
};

/** The newest release has taken a route away, or has the entrances answer it themselves. */
const changedRoute: Rule<Routed> = ({ service }, inquiry) => {
  const [newest, before] = eventsOfService(inquiry, service, ServiceReleased);
  if (newest === undefined || before === undefined || inquiry.now - newest.at > newDetourMs) return undefined;
  const [text] = before.event.release.routes.flatMap((old) => {
    const route = newest.event.release.routes.find((each) => routeText(each) === routeText(old));
    const effect = route === undefined ? `no longer leads to ${fullNameOf(inquiry.world, service)}` : describeDetour(old, route);
    return effect === undefined ? [] : `${routeText(old)} ${effect}`;
  });
  if (text === undefined) return undefined;
  const origin = findRequest(newest, eventsOfService(inquiry, service, DeploymentRequested));
  const keys = changedReleaseKeys(before.event.release, newest.event.release, inquiry.caller).filter(({ key }) =>
    key.startsWith("routes"),
  );
  const thing = `routing/${service}`;
  const cause = change(
    inquiry,
    link(thing, `a deployment of ${fullNameOf(inquiry.world, service)} changed ${formatKeys(keys)}`, origin),
    origin,
  );
  return because(link(thing, text, newest), { next: `if that is not meant, ${correctBlueprint}`, ...cause }, "mild");
};

function describeDetour(old: Route, route: Route): string | undefined {
  if (!isHttp(old) || !isHttp(route)) return undefined;
  if (route.passwordSecret !== undefined && route.passwordSecret !== old.passwordSecret) return "asks for a new password";
  if (route.redirectHost !== undefined && route.redirectHost !== old.redirectHost) return `redirects to ${route.redirectHost}`;
  return undefined;
}

export const routeRules: readonly Rule<Routed>[] = [
  maintenance,
  noEntrance,
  failingEntrance,
  badCertificate,
  badCloudCertificate,
  narrowedAllowList,
  takenPath,
  changedPasswords,
  changedRoute,
];

/** Why nothing is routed under this host any more. Undefined if the log knows no route of the reader's for it. */
export function explainLostRoute(host: string, inquiry: Inquiry): Explanation | undefined {
  const { world, history, caller } = inquiry;
  const [last] = history.of(hostTopic(host), ServiceReleased);
  if (last === undefined || !sees(caller, last.event.release.spec.tenant)) return undefined;
  const { id } = last.event;
  if (world.confinement?.owns(services.name, id) === false) return undefined;
  // The route may have been that of an earlier holder of the id.
  if (world.confinement !== undefined && !eventsOfService(inquiry, id, ServiceReleased).some(({ index }) => index === last.index))
    return undefined;
  const symptom = link(`routing/${id}`, `${host} has no route`);
  const requests = history.of(workTopic(id), DeploymentRequested);
  // A deployment that has failed was never released. Without a release or a removal, the newest deployment is still under way.
  const next =
    history.of(workTopic(id), ServiceReleased, ServiceRemovalOrdered).findLast(({ index }) => index > last.index) ??
    requests.find(({ index }) => index > last.index);
  const ending = next && findRequest(next, requests);
  if (ending === undefined) return undefined;
  const thing = `app-service/${id}`;
  const name = sees(caller, world.get(services, id)?.row.tenant) ? fullNameOf(world, id) : id;
  const what =
    ending.event.type === ServiceRemovalOrdered.type ? `${name} was removed` : `a deployment of ${name} took that route away`;
  const undo =
    ending.event.type === DeploymentRequested.type ? `aether app rollback ${name}` : restoreCommand(inquiry, thing, ending);
  // That command would take back a later release too, or replace a later service of this name, which may be another tenant's.
  const isOvertaken = history
    .of(workTopic(id), DeploymentRequested, ServiceRemovalOrdered)
    .some(({ index }) => index > ending.index);
  const cause = change(inquiry, link(thing, what, ending), ending, isOvertaken ? undefined : undo);
  return because(symptom, { next: "add the route to a Compose file or blueprint, and deploy it", ...cause });
}
