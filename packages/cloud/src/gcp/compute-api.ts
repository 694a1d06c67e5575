/**
 * Compute Engine's API: one function for each call that manages instances, disks and load balancer targets. Preflight's calls are in
 * `catalog-api.ts`. Paths and fields follow Google's published model (fixtures/cloud-models).
 */
import type { Redacted } from "effect/Redacted";
import type { ApiCall, ApiClient } from "../http/api-client.ts";
import { jsonBody, jsonReader } from "../http/json.ts";
import type { Method } from "../http/transport.ts";
import { carries } from "../contract/labels.ts";
import type { Labels } from "../contract/provider.ts";
import { fault } from "./failure.ts";
import { allPages, wholeScopes } from "./paging.ts";
import * as shapes from "./shapes.ts";
import type { Endpoint, EndpointGroup, EndpointRow, GcpDisk, GcpInstance, Operation } from "./shapes.ts";

/** Body of instances.insert, as the vendor names it. */
export interface InsertInstance {
  readonly name: string;
  readonly machineType: string;
  readonly labels: Labels;
  readonly metadata: { readonly items: readonly { readonly key: string; readonly value: string }[] };
  readonly disks: readonly {
    readonly boot: true;
    readonly autoDelete: true;
    readonly initializeParams: {
      readonly sourceImage: string;
      readonly diskType: string;
      readonly diskSizeGb?: string;
      readonly labels: Labels;
    };
  }[];
  readonly networkInterfaces: readonly {
    readonly network?: string;
    readonly subnetwork?: string;
    readonly accessConfigs?: readonly { readonly name: string; readonly type: "ONE_TO_ONE_NAT" }[];
  }[];
  readonly tags?: { readonly items: readonly string[] };
  readonly serviceAccounts?: readonly { readonly email: string; readonly scopes: readonly string[] }[];
  readonly scheduling?: {
    readonly provisioningModel?: "SPOT";
    readonly instanceTerminationAction?: "STOP";
    readonly onHostMaintenance?: "TERMINATE";
  };
  readonly resourcePolicies?: readonly string[];
}

export type PowerCall = "start" | "stop" | "reset" | "resume";
export type DiskVerb = "resize" | "setLabels" | "delete";

/** How Google addresses an instance or another zonal resource. */
export interface Place {
  readonly zone: string;
  readonly name: string;
}

export interface ComputeApi {
  /** All that carry the labels, in every zone. Fails rather than give a part of our region. */
  readonly instances: (labels: Labels, signal: AbortSignal) => Promise<readonly GcpInstance[]>;
  /** Those of the whole project, whoever has made them. */
  readonly allInstances: (signal: AbortSignal) => Promise<readonly GcpInstance[]>;
  readonly instance: (at: Place, signal: AbortSignal) => Promise<GcpInstance>;
  /** `requestId` is an idempotency key: a request that repeats one is not carried out again, and gets the first one's operation. */
  readonly insert: (
    zone: string,
    body: InsertInstance,
    requestId: string,
    userData: Redacted,
    signal: AbortSignal,
  ) => Promise<Operation>;
  readonly remove: (at: Place, requestId: string, signal: AbortSignal) => Promise<Operation>;
  readonly power: (at: Place, call: PowerCall, requestId: string, signal: AbortSignal) => Promise<Operation>;
  /** Replaces all labels. Fails if they have changed since `fingerprint` was read, which `isConditionUnmet` in errors.ts recognises. */
  readonly setLabels: (
    at: Place,
    labels: Labels,
    fingerprint: string,
    requestId: string,
    signal: AbortSignal,
  ) => Promise<Operation>;
  readonly operation: (zone: string, name: string, signal: AbortSignal) => Promise<Operation>;
  /** Those that match the filter, in every zone. Fails rather than give a part of our region. */
  readonly disks: (filter: string, signal: AbortSignal) => Promise<readonly GcpDisk[]>;
  readonly disk: (at: Place, signal: AbortSignal) => Promise<GcpDisk>;
  readonly insertDisk: (
    zone: string,
    body: { readonly name: string },
    requestId: string,
    signal: AbortSignal,
  ) => Promise<Operation>;
  readonly changeDisk: (at: Place, verb: DiskVerb, body: unknown, requestId: string, signal: AbortSignal) => Promise<Operation>;
  readonly attachDisk: (machine: Place, body: object, requestId: string, signal: AbortSignal) => Promise<Operation>;
  /** It is not repeated after a lost answer. */
  readonly detachDisk: (machine: Place, deviceName: string, requestId: string, signal: AbortSignal) => Promise<Operation>;
  /** Zonal network endpoint groups of that name, in every zone. */
  readonly groups: (name: string, signal: AbortSignal) => Promise<readonly EndpointGroup[]>;
  readonly endpoints: (at: Place, signal: AbortSignal) => Promise<readonly EndpointRow[]>;
  /** At most 500 endpoints. */
  readonly changeEndpoints: (
    at: Place,
    verb: "attach" | "detach",
    endpoints: readonly Endpoint[],
    requestId: string,
    signal: AbortSignal,
  ) => Promise<Operation>;
}

/** The vendor's maximum. */
const perPage = 500;

const read = {
  instances: jsonReader(shapes.InstancePage),
  instance: jsonReader(shapes.InstanceShape),
  operation: jsonReader(shapes.OperationShape),
  disks: jsonReader(shapes.DiskPage),
  disk: jsonReader(shapes.DiskShape),
  groups: jsonReader(shapes.GroupPage),
  endpoints: jsonReader(shapes.EndpointPage),
};

export interface ComputeApiParts {
  readonly client: ApiClient;
  readonly project: (signal: AbortSignal) => Promise<string>;
  readonly region: string;
  /** Things on a page, 1 to 500. */
  readonly pageSize?: number;
}

type Query = readonly (readonly [string, string])[];
/** Fetches all pages of an aggregated list, which covers every zone and groups its items by zone. */
type Aggregated = <P extends { readonly nextPageToken?: string | undefined }>(
  op: string,
  kind: string,
  filter: string,
  reader: ApiCall<P>["read"],
  signal: AbortSignal,
) => Promise<readonly P[]>;
interface Change {
  readonly op: string;
  readonly method?: Method;
  readonly path: string;
  readonly requestId: string;
  readonly body?: unknown;
  readonly query?: Query;
  readonly idempotent?: boolean;
  readonly confidential?: readonly Redacted[];
}

export function makeComputeApi(parts: ComputeApiParts): ComputeApi {
  const { client, region, pageSize = perPage } = parts;
  const root = async (signal: AbortSignal): Promise<string> => `/compute/v1/projects/${await parts.project(signal)}`;
  const get = async <A>(op: string, path: string, reader: ApiCall<A>["read"], signal: AbortSignal, query: Query = []) =>
    client.call({ op, method: "GET", path: `${await root(signal)}${path}`, query, idempotent: true, read: reader }, signal);
  /** Sends a change. Its requestId makes it safe to retry. */
  const change = async ({ path, requestId, body, query = [], ...call }: Change, signal: AbortSignal) =>
    client.call(
      {
        method: "POST",
        idempotent: true,
        ...call,
        path: `${await root(signal)}${path}`,
        query: [...query, ["requestId", requestId]],
        ...(body === undefined ? {} : { body: jsonBody(body) }),
        read: read.operation,
      },
      signal,
    );
  const aggregated: Aggregated = (op, kind, filter, reader, signal) =>
    allPages(op, (token) =>
      get(op, `/aggregated/${kind}`, reader, signal, [["filter", filter], ...paging(pageSize, token), partial]),
    );
  const listOp = "list instances";
  const listInstances = async (filter: string, signal: AbortSignal) => {
    const pages = await aggregated(listOp, "instances", filter, read.instances, signal);
    return wholeScopes(listOp, region, pages).flatMap(({ instances = [] }) => instances);
  };
  return {
    allInstances: (signal) => listInstances("", signal),
    instances: async (labels, signal) => {
      const all = await listInstances(formatLabelFilter(labels), signal);
      if (all.some((instance) => instance.labels === undefined))
        throw fault({ _tag: "Protocol", op: listOp, message: "an instance that was found by its labels has none" });
      // Filter again here: if Google read the filter differently, somebody else's instances must not pass as ours.
      return all.filter((instance) => carries(instance.labels ?? {}, labels));
    },
    instance: (at, signal) => get(`read instance ${at.name}`, instancePath(at), read.instance, signal),
    insert: (zone, body, requestId, userData, signal) =>
      change(
        { op: `create instance ${body.name}`, path: `/zones/${zone}/instances`, requestId, body, confidential: [userData] },
        signal,
      ),
    remove: (at, requestId, signal) =>
      change({ op: `delete instance ${at.name}`, method: "DELETE", path: instancePath(at), requestId }, signal),
    power: (at, call, requestId, signal) =>
      change({ op: `${call} instance ${at.name}`, path: `${instancePath(at)}/${call}`, requestId }, signal),
    setLabels: (at, labels, labelFingerprint, requestId, signal) =>
      change(
        { op: `label instance ${at.name}`, path: `${instancePath(at)}/setLabels`, requestId, body: { labels, labelFingerprint } },
        signal,
      ),
    operation: (zone, name, signal) => get(`read operation ${name}`, `/zones/${zone}/operations/${name}`, read.operation, signal),
    disk: (at, signal) => get(`read disk ${at.name}`, diskPath(at), read.disk, signal),
    ...diskCalls({ change, aggregated, region }),
    ...groupCalls({ change, aggregated, root, client, region, pageSize }),
  };
}

function diskCalls({ change, aggregated, region }: Pick<GroupParts, "change" | "aggregated" | "region">) {
  return {
    disks: async (filter, signal) => {
      const pages = await aggregated("list disks", "disks", filter, read.disks, signal);
      return wholeScopes("list disks", region, pages).flatMap(({ disks = [] }) => disks);
    },
    insertDisk: (zone, body, requestId, signal) =>
      change({ op: `create disk ${body.name}`, path: `/zones/${zone}/disks`, requestId, body }, signal),
    changeDisk: (at, verb, body, requestId, signal) => {
      const op = `${verb} disk ${at.name}`;
      if (verb === "delete") return change({ op, method: "DELETE", path: diskPath(at), requestId }, signal);
      return change({ op, path: `${diskPath(at)}/${verb}`, requestId, body }, signal);
    },
    attachDisk: (at, body, requestId, signal) =>
      change({ op: `attach a disk to ${at.name}`, path: `${instancePath(at)}/attachDisk`, requestId, body }, signal),
    detachDisk: (at, deviceName, requestId, signal) => {
      const call = { op: `detach a disk from ${at.name}`, path: `${instancePath(at)}/detachDisk`, idempotent: false };
      return change({ ...call, query: [["deviceName", deviceName]], requestId }, signal);
    },
  } satisfies Partial<ComputeApi>;
}

interface GroupParts {
  readonly change: (change: Change, signal: AbortSignal) => Promise<Operation>;
  readonly aggregated: Aggregated;
  readonly root: (signal: AbortSignal) => Promise<string>;
  readonly client: ApiClient;
  readonly region: string;
  readonly pageSize: number;
}

function groupCalls({ change, aggregated, root, client, region, pageSize }: GroupParts) {
  const path = ({ zone, name }: Place): string => `/zones/${zone}/networkEndpointGroups/${name}`;
  return {
    groups: async (name: string, signal: AbortSignal) => {
      const op = `look for endpoint groups ${name}`;
      const filter = `name = "${name}"`;
      const pages = await aggregated(op, "networkEndpointGroups", filter, read.groups, signal);
      return wholeScopes(op, region, pages).flatMap(({ networkEndpointGroups = [] }) => networkEndpointGroups);
    },
    endpoints: async (at: Place, signal: AbortSignal) => {
      const op = `list endpoints of ${at.name} in ${at.zone}`;
      const listPath = `${await root(signal)}${path(at)}/listNetworkEndpoints`;
      const body = jsonBody({ healthStatus: "SHOW" });
      const pages = await allPages(op, (token) =>
        // This POST only reads, so it is safe to repeat.
        client.call(
          {
            op,
            method: "POST",
            path: listPath,
            query: [...paging(pageSize, token)],
            body,
            idempotent: true,
            read: read.endpoints,
          },
          signal,
        ),
      );
      return pages.flatMap(({ items = [] }) => items);
    },
    changeEndpoints: (
      at: Place,
      verb: "attach" | "detach",
      networkEndpoints: readonly Endpoint[],
      requestId: string,
      signal: AbortSignal,
    ) => {
      const op = `${verb} endpoints of ${at.name} in ${at.zone}`;
      return change({ op, path: `${path(at)}/${verb}NetworkEndpoints`, requestId, body: { networkEndpoints } }, signal);
    },
  };
}

const instancePath = ({ zone, name }: Place): string => `/zones/${zone}/instances/${name}`;
const diskPath = ({ zone, name }: Place): string => `/zones/${zone}/disks/${name}`;

const paging = (pageSize: number, token: string | null): Query => [
  ["maxResults", String(pageSize)],
  ...(token === null ? [] : [["pageToken", token] as const]),
];

/** Makes Google name the zones that failed and list the rest, so that an outage in another region does not fail our list. */
const partial = ["returnPartialSuccess", "true"] as const;

/** A filter that demands all of the labels. Values need no escaping, because the grammar of labels allows no special characters. */
export const formatLabelFilter = (labels: Labels): string =>
  Object.entries(labels)
    .map(([key, value]) => `(labels.${key} = "${value}")`)
    .join(" ");
