/** Answers the tasks that have an interface. The source of a query tells who asks, since the router has checked it. */
import { clusterDomain } from "@aether/core/internal/delivery/discovery/naming";
import type { Task } from "../../workloads/runtime/runtime.ts";
import { newBinding } from "../addresses/bindings.ts";
import type { Directory } from "./directory.ts";
import type { Forwarder } from "./forwarder.ts";
import type { Answer } from "./listener.ts";
import { proxyTokenOf, splitClient } from "./proxy/client-trailer.ts";
import { addressAnswer, emptyAnswer, rcodeOf, readQuery, respond, type Query } from "./respond.ts";
import { listHostNames } from "./task-hosts.ts";
import { rcodes } from "./wire.ts";
import type { Zone } from "./zone.ts";

export interface GatewayOptions {
  /** The agent's private key. */
  readonly key: string;
  readonly directory: Directory;
  readonly forwarder: Pick<Forwarder, "forward">;
  readonly zone: () => Zone;
  readonly taskAt: (address: string) => Task | undefined;
  /** A task has been given the lasting address of a service that it does not use. */
  readonly onRefusing: (host: string, service: string) => void;
}

const serviceSuffix = `.service.${clusterDomain}`;

/**
 * The order of answers:
 * 1. the cluster's zone;
 * 2. a short name of a service that the task reaches: its lasting address;
 * 3. the node's resolvers, unless the task has no internet;
 * 4. a service that its tenant can see: a lasting address that refuses. The attempt is then counted, and shows which `uses` is missing.
 */
export function answerAtGateway(options: GatewayOptions): Answer {
  const { key, directory, forwarder } = options;
  const proxyToken = proxyTokenOf(key);
  const reachedBy = (task: Task) => listHostNames(task, directory.peersOf(task), directory.names);

  const refusingAnswer = (task: Task, query: Query, name: string): Buffer | undefined => {
    const service = directory.names.resolve(task.scope, name);
    if (service === undefined || directory.addressOf(service, task.tenant) === undefined) return undefined;
    if (directory.isOnOtherNetwork(task, service)) return undefined;
    // A service that it does reach has no ready instance.
    const isOwn = task.workload === service || task.scope === service;
    if (isOwn || [...reachedBy(task).values()].includes(service)) return undefined;
    const host = lastingHost(key, task, service);
    options.onRefusing(host, service);
    return addressAnswer(query, host);
  };

  const answerOutsideZone = async (task: Task, query: Query): Promise<Buffer> => {
    const { name } = query.question;
    const service = name === "localhost" ? undefined : reachedBy(task).get(name);
    if (service !== undefined) return addressAnswer(query, lastingHost(key, task, service));
    const answer =
      task.template.internet === false ? emptyAnswer(query, rcodes.NXDOMAIN) : await forwarder.forward(query, task.tenant);
    return rcodeOf(answer) === 0 || name.includes(".") ? answer : (refusingAnswer(task, query, name) ?? answer);
  };

  return (message, transport, source) => {
    const proxied = splitClient(message, proxyToken);
    const bytes = proxied?.query ?? message;
    const task = options.taskAt(proxied?.client ?? source);
    if (task === undefined) return null;
    const result = respond(bytes, transport, options.zone, task.tenant, task.scope);
    if (result === null) return null;
    if (!Buffer.isBuffer(result)) return answerOutsideZone(task, result);
    const query = rcodeOf(result) === rcodes.NXDOMAIN ? readQuery(bytes, transport) : null;
    if (query === null || Buffer.isBuffer(query) || !query.question.name.endsWith(serviceSuffix)) return result;
    return refusingAnswer(task, query, query.question.name.slice(0, -serviceSuffix.length)) ?? result;
  };
}

/** Step 2 for all names of the task. The DNS proxy answers from this while the agent is down. */
export function listLastingHosts(key: string, directory: Directory, task: Task): Readonly<Record<string, string>> {
  const services = [...listHostNames(task, directory.peersOf(task), directory.names)].filter(([name]) => name !== "localhost");
  return Object.fromEntries(services.map(([name, service]) => [name, lastingHost(key, task, service)]));
}

const lastingHost = (key: string, task: Task, service: string): string =>
  task.serviceAddresses?.[service]?.host ?? newBinding(key, "nat", task, service).host;
