/** The objects that Hetzner lists, makes, changes and deletes by the same pattern of calls, such as networks and volumes. */
import * as Schema from "effect/Schema";
import { absentAsNull } from "../contract/failure.ts";
import { foreignResource, isOwnedBy, resourceName } from "../contract/owned-resources.ts";
import type { Labels } from "../contract/provider.ts";
import { findOrCreate } from "../contract/vendor-compute.ts";
import { jsonBody, jsonReader } from "../http/json.ts";
import type { ApiCall } from "../http/api-client.ts";
import { selectorOf } from "./api.ts";
import type { ComputeParts } from "./compute.ts";
import { fault } from "./failure.ts";
import { allPages, perPage, type Page, type Query } from "./pages.ts";
import { ActionShape } from "./shapes.ts";

export const labelledFields = { id: Schema.Int, name: Schema.String, labels: Schema.Record(Schema.String, Schema.String) };

export interface Labelled {
  readonly id: number;
  readonly name: string;
  readonly labels: Labels;
}

/** A change answers with one action, several, or none. */
const readActions = jsonReader(
  Schema.Struct({ action: Schema.optional(Schema.NullOr(ActionShape)), actions: Schema.optional(Schema.Array(ActionShape)) }),
);

export class Collection<A extends Labelled> {
  readonly #parts: ComputeParts;
  readonly #noun: string;
  readonly #path: string;
  readonly #readPage: ApiCall<Page<A>>["read"];

  constructor(parts: ComputeParts, noun: string, readPage: ApiCall<Page<A>>["read"]) {
    this.#parts = parts;
    this.#noun = noun;
    this.#path = `/${noun.replace(" ", "_")}s`;
    this.#readPage = readPage;
  }

  list(selector: Labels, signal: AbortSignal): Promise<readonly A[]> {
    return this.#search([["label_selector", selectorOf(selector)]], signal);
  }

  async find(name: string, signal: AbortSignal): Promise<A | null> {
    return (await this.#search([["name", name]], signal))[0] ?? null;
  }

  /** Fails as a Conflict if the object of that name is somebody else's. */
  async findOwn(name: string, owner: Labels, signal: AbortSignal): Promise<A | null> {
    const found = await this.find(name, signal);
    if (found === null || isOwnedBy(found.labels, owner)) return found;
    throw fault(foreignResource(`${this.#noun} ${name}`));
  }

  /** Names are unique in a project, so neither a lost answer nor a second process can make two. */
  async ensure(owner: Labels, fields: object, signal: AbortSignal): Promise<A> {
    const name = resourceName(owner);
    const op = `create ${this.#noun} ${name}`;
    // A person may have renamed the object in Hetzner's console, so the labels are asked too.
    const find = async () => (await this.findOwn(name, owner, signal)) ?? (await this.list(owner, signal))[0] ?? null;
    const create = async (): Promise<A> => {
      await this.#post({ op, path: this.#path, idempotent: false }, { name, labels: owner, ...fields }, signal);
      const made = await find();
      if (made !== null) return made;
      throw fault({ _tag: "Transient", maybeApplied: true, op, message: `Hetzner does not list ${name} yet` });
    };
    const steps = { op, fault, find, create, adopt: (found: A) => found, stuck: () => `${name} is not listed` };
    return (await findOrCreate(this.#parts, signal, steps)).instance;
  }

  /** Runs one of Hetzner's actions on the object, to its end. */
  act({ id, name }: Labelled, verb: string, body: object, signal: AbortSignal, { isSentOnce = false } = {}): Promise<void> {
    const path = `${this.#path}/${id}/actions/${verb}`;
    return this.#post(
      { op: `${verb} of ${this.#noun} ${name}`, path, idempotent: verb === "set_rules", isSentOnce },
      body,
      signal,
    );
  }

  /** The client repeats the call while Hetzner answers that the object is in use. */
  async delete({ id, name }: Labelled, signal: AbortSignal): Promise<void> {
    const call = { op: `delete ${this.#noun} ${name}`, method: "DELETE", path: `${this.#path}/${id}` } as const;
    // The deletion of a load balancer is an action. The others answer without a body.
    const read: typeof readActions = (response, reading) => (response.status === 204 ? {} : readActions(response, reading));
    const answer = await this.#parts.api.client.call({ ...call, idempotent: true, read }, signal).catch(absentAsNull);
    if (answer?.action != null) await this.#parts.actions.done(call.op, answer.action, signal);
  }

  #search(query: Query, signal: AbortSignal): Promise<readonly A[]> {
    return allPages(this.#parts.api.client, this.#path, `list ${this.#noun}s`, query, this.#readPage, perPage, signal);
  }

  async #post(
    call: Pick<ApiCall<A>, "op" | "path" | "idempotent" | "isSentOnce">,
    body: object,
    signal: AbortSignal,
  ): Promise<void> {
    const { api, actions } = this.#parts;
    const answer = await api.client.call({ ...call, method: "POST", body: jsonBody(body), read: readActions }, signal);
    const started = answer.action == null ? (answer.actions ?? []) : [answer.action];
    await Promise.all(started.map((action) => actions.done(call.op, action, signal)));
  }
}
