/** Handlers of the routes that need the member's keys. A value is sealed here, before there is a command. */
import { parseSecretReference } from "@aether/core/internal/config/references";
import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import type { Identity } from "@aether/core/internal/kernel/event";
import { noStore } from "@aether/core/internal/workloads/secret-store/decide";
import { secretStoreRoutes } from "@aether/core/internal/workloads/secret-store/routes";
import { secretStores } from "@aether/core/internal/workloads/secret-store/state";
import { ciphertextRefusal } from "@aether/core/internal/workloads/secret/ciphertext";
import { OfferSecret, ReadSecret, SetSecret } from "@aether/core/internal/workloads/secret/commands";
import { noSecret } from "@aether/core/internal/workloads/secret/decide";
import type { Sealed } from "@aether/core/internal/workloads/secret/events";
import { purposeOf, secretBytesMax } from "@aether/core/internal/workloads/secret/names";
import { pathFor, secretRoutes, type OfferAnswer, type Resealed } from "@aether/core/internal/workloads/secret/routes";
import { listSecrets, showSecret, type Reader } from "@aether/core/internal/workloads/secret/show";
import { secrets } from "@aether/core/internal/workloads/secret/state";
import { scopeOfCaller } from "@aether/core/internal/identity/scope/rights";
import { registry, secretGrants } from "@aether/core/internal/registry";
import { isOwnSecret } from "@aether/core/internal/sources/scope/secrets";
import { readPoint, submitCommand, type Asked, type Consistency, type OperationDeps } from "../../cluster/gateway/operations.ts";
import { deriveCaKey } from "../../base/pki/cluster-ca.ts";
import type { Keys } from "./keyring.ts";
import { resealing } from "./reseal.ts";
import { routePasswordsRefusal } from "./route-passwords.ts";
import { seal, deriveSealingKey, unseal } from "./seal.ts";
import type { MemberSecrets } from "./service.ts";
import { handle, type Handler } from "../../cluster/server/handler.ts";
import { worldFor } from "@aether/core/internal/workloads/scope/confined-world";

interface Deps extends OperationDeps {
  readonly cluster: { readonly name: string };
  readonly secrets: MemberSecrets;
}

const { routes } = secretRoutes;

export const secretHandlers: readonly Handler<Deps>[] = [
  handle(routes.list, async (d, { caller, query }) => {
    const reader = await openReader(d, caller, query.consistency);
    return "rejected" in reader ? reader : { index: d.store.applied, secrets: listSecrets(reader, query.tenant) };
  }),
  handle(routes.get, async (d, { caller, params, query }) => {
    const reader = await openReader(d, caller, query.consistency);
    if ("rejected" in reader) return reader;
    const secret = reader.world.get(secrets, pathFor(caller, params.name));
    if (secret === undefined) return noSecret(params.name);
    const scope = scopeOfCaller(d.store.world, caller);
    const isReadOnly = scope !== undefined && !isOwnSecret(registry, d.store.world, scope, secret.id);
    return { ...showSecret(reader, secret), ...(isReadOnly && { isReadOnly }) };
  }),
  handle(routes.set, async (d, request) => {
    const path = pathFor(request.caller, request.params.name);
    const { base64, force } = request.payload;
    const sealed = await sealValue(d, path, base64);
    return "rejected" in sealed
      ? sealed
      : submitCommand(d, request, SetSecret.unparsed(path, { sealed, ...(force && { force }) }));
  }),
  handle(routes.offer, async (d, request) => {
    const offered = await offer(d, request, { name: request.params.name, ...request.payload });
    return "rejected" in offered ? offered : offered.written;
  }),
  handle(routes.offerMany, async (d, { caller, payload: { secrets: offers, dryRun = false } }) => {
    // An offer that is repeated changes nothing, so none needs the request's key.
    const asked = { caller, requestKey: null, ifMatch: null };
    const answers = await inBatches(offers, async (each) => {
      const offered = await offer(d, asked, { ...each, dryRun });
      if ("rejected" in offered) return naming(each.name, offered);
      const { answer } = offered.written;
      // The same value always gives the same bytes, which the caller could compare with the log. The members' own secrets allow no such guess.
      const isForPlan = dryRun && ["created", "changed"].includes(answer.outcome) && purposeOf(each.name) === undefined;
      return { name: each.name, ...answer, ...(isForPlan && { sealed: offered.sealed }) };
    });
    return "rejected" in answers ? answers : { secrets: answers };
  }),
  handle(routes.read, async (d, { caller, payload: { names } }) => {
    const reader = await openReader(d, caller);
    const values = "rejected" in reader ? reader : await inBatches(names, (name) => read(d, reader, name));
    return "rejected" in values ? values : { secrets: values };
  }),
  handle(routes.reseal, (d, request) => reseal(d, request, request.payload.clusterSecret, request.payload.clusterName)),
  handle(secretStoreRoutes.routes.check, async (d, { params: { name }, payload }) => {
    const at = await readPoint(d, "linearizable");
    if (typeof at !== "number") return at;
    const store = d.store.world.get(secretStores, name);
    if (store === undefined) return noStore(name);
    const reference = payload.reference === undefined ? undefined : parseSecretReference(payload.reference);
    if (reference === null || reference?.path.startsWith(store.row.prefix) === false)
      return reject("invalid", `that is no secret of store ${name}`, `for example: ${store.row.prefix}db#password`);
    const checked = (await d.secrets.stores()).check(store, reference);
    return { checkedBy: d.node, fault: await checked.then(() => null).catch((error: Error) => error.message) };
  }),
];

interface Offer {
  readonly name: string;
  readonly base64: string;
  readonly dryRun?: boolean;
  readonly forRelease?: boolean;
}

async function offer(d: Deps, asked: Asked, { name, base64, dryRun = false, forRelease }: Offer) {
  const path = pathFor(asked.caller, name);
  const sealed = await sealValue(d, path, base64);
  if ("rejected" in sealed) return sealed;
  const written = await submitCommand(
    d,
    asked,
    OfferSecret.unparsed(path, { sealed, dryRun, ...(forRelease && { forRelease }) }),
  );
  return "rejected" in written ? written : { written: { ...written, answer: written.answer as OfferAnswer }, sealed };
}

/** The reading is committed before the value leaves. It has no request key, because a replayed answer would record nothing. */
async function read(d: Deps, { world, caller }: Reader, name: string) {
  const path = pathFor(caller, name);
  const row = world.get(secrets, path)?.row;
  if (row?.sealed == null) return noSecret(name);
  const { sealed, changes } = row;
  const keys = await loadKeys(d);
  if ("rejected" in keys) return keys;
  const key = keys.find(({ id }) => id === sealed.keyId);
  const value = key === undefined ? null : unseal(key, path, sealed);
  if (value === null)
    return reject("conflict", `secret ${name} is sealed under another cluster secret`, "aether secret reseal --help");
  const command = ReadSecret.unparsed(path, { revision: changes[0].revision });
  const written = await submitCommand(d, { caller, requestKey: null, ifMatch: null }, command);
  return "rejected" in written ? written : { name, base64: value.toString("base64") };
}

/** The commands of one batch share their writes to the log. */
const batchSize = 50;

/** Stops at the first refusal. */
async function inBatches<Item, Answer extends object>(
  items: readonly Item[],
  ask: (item: Item) => Promise<Answer | Rejection>,
): Promise<readonly Answer[] | Rejection> {
  const answers: Answer[] = [];
  for (let at = 0; at < items.length; at += batchSize) {
    for (const answer of await Promise.all(items.slice(at, at + batchSize).map(ask))) {
      if ("rejected" in answer) return answer;
      answers.push(answer);
    }
  }
  return answers;
}

const naming = (name: string, refusal: Rejection): Rejection =>
  refusal.message.includes(name) ? refusal : { ...refusal, message: `secret ${name}: ${refusal.message}` };

async function sealValue(d: Deps, path: string, base64: string): Promise<Sealed | Rejection> {
  const value = Buffer.from(base64, "base64");
  if (value.length === 0) return reject("invalid", "the value is empty", "to remove a secret: aether secret remove NAME");
  if (value.length > secretBytesMax)
    return reject("too_large", "a secret has at most 64 KiB", "split it, or keep only its key here");
  const keys = ciphertextRefusal(value) ?? routePasswordsRefusal(d.store.world, path, value) ?? (await loadKeys(d));
  return "rejected" in keys ? keys : seal(keys[0], path, value);
}

const loadKeys = (d: Deps): Promise<Keys | Rejection> =>
  d.secrets.keyring().catch((error: Error) => reject("not_ready", error.message, "ask another member with --endpoint"));

async function openReader(d: Deps, caller: Identity, consistency: Consistency = "linearizable"): Promise<Reader | Rejection> {
  const [at, keys] = await Promise.all([readPoint(d, consistency), loadKeys(d)]);
  if (typeof at !== "number") return at;
  return "rejected" in keys
    ? keys
    : { world: worldFor(d.store.world, caller), caller, grants: secretGrants, keyIds: keys.map(({ id }) => id) };
}

async function reseal(
  d: Deps,
  { caller }: Asked,
  clusterSecret: string,
  clusterName = d.cluster.name,
): Promise<Resealed | Rejection> {
  const [reader, keys] = await Promise.all([openReader(d, caller), loadKeys(d)]);
  if ("rejected" in reader) return reader;
  if ("rejected" in keys) return keys;
  const old = deriveSealingKey(deriveCaKey(clusterSecret, clusterName));
  const unreadable = () => listSecrets(reader, undefined).flatMap(({ name, state }) => (state === "unreadable" ? name : []));
  const before = unreadable();
  for (const command of reader.keyIds.includes(old.id) ? [] : resealing(reader.world, old, keys[0])) {
    const written = await submitCommand(d, { caller, requestKey: null, ifMatch: null }, command);
    if ("rejected" in written && written.reason !== "stale") return written;
  }
  const at = await readPoint(d, "linearizable");
  if (typeof at !== "number") return at;
  const left = new Set(unreadable());
  return { resealed: before.filter((name) => !left.has(name)), unreadable: [...left] };
}
