/** The fake's service accounts, custom roles and policies. A new account is not known at once, and a deleted role keeps its id. */
import { Refused, type Call, type Reply } from "./refused.ts";
import { accounts as earlierAccounts, project } from "./tokens.ts";

interface Binding {
  readonly role: string;
  readonly members: readonly string[];
  readonly condition?: { readonly title: string; readonly expression: string };
}

interface FakePolicy {
  bindings: readonly Binding[];
  revision: number;
}

interface FakeRole {
  readonly name: string;
  readonly includedPermissions: readonly string[];
  description: string;
  deleted?: boolean;
}

interface FakeAccount {
  readonly createdAt: number;
  readonly policy: FakePolicy;
  description: string;
}

const earlierBindings: readonly Binding[] = [
  { role: "roles/owner", members: ["user:ann@example.com"] },
  {
    role: "roles/compute.viewer",
    members: ["user:bob@example.com"],
    condition: { title: "for now", expression: "request.time < timestamp('2030-01-01T00:00:00Z')" },
  },
];

export class FakeIam {
  /** Those that were made through the API, by e-mail address. */
  readonly accounts = new Map<string, FakeAccount>();
  readonly roles = new Map<string, FakeRole>();
  readonly policy: FakePolicy = { bindings: earlierBindings, revision: 1 };
  readonly #now: () => number;
  readonly #lagMs: number;

  constructor(now: () => number, lagMs: number) {
    this.#now = now;
    this.#lagMs = lagMs;
  }

  /** Null for a call about something else. */
  reply(call: Call): Reply | null {
    const [path = "", verb = ""] = call.path.split(":");
    if (verb === "testIamPermissions") return null;
    if (path === `/v3/projects/${project}`) return [200, this.#answerPolicy(this.policy, verb, call)];
    const [, kind, name] = new RegExp(`^/v1/projects/${project}/(roles|serviceAccounts)(?:/(.+))?$`).exec(path) ?? [];
    if (kind === undefined) return null;
    if (kind === "roles") return [200, name === undefined ? this.#answerRoles(call) : this.#answerRole(name, verb, call)];
    return [200, name === undefined ? this.#createAccount(call) : this.#answerAccount(name, verb, call)];
  }

  hasAccount(email: string): boolean {
    const made = this.accounts.get(email);
    return made === undefined ? earlierAccounts.includes(email) : this.#now() - made.createdAt >= this.#lagMs;
  }

  /** `resource` is a path, or for actAs an account. An account that the project had before may do everything. */
  allows(email: string, permission: string, resource: string): boolean {
    if (earlierAccounts.includes(email)) return true;
    const held = (policy?: FakePolicy) =>
      (policy?.bindings ?? []).filter(({ members }) => members.includes(`serviceAccount:${email}`));
    if (permission === "iam.serviceAccounts.actAs")
      return held(this.accounts.get(resource)?.policy).some(({ role }) => role === "roles/iam.serviceAccountUser");
    return held(this.policy).some(
      ({ role, condition }) =>
        this.roles.get(role)?.includedPermissions.includes(permission) === true && isMet(condition?.expression ?? "", resource),
    );
  }

  leftovers(): string[] {
    const roles = [...this.roles.values()].filter(({ deleted }) => deleted !== true).map(({ name }) => name);
    const bindings = this.policy.bindings.filter(({ role }) => this.roles.has(role)).map(({ role }) => `binding of ${role}`);
    return [...this.accounts.keys(), ...roles, ...bindings];
  }

  #answerRoles({ method, body }: Call): object {
    if (method === "GET") return { roles: [...this.roles.values()].filter(({ deleted }) => deleted !== true) };
    const id = String(body["roleId"]);
    const name = `projects/${project}/roles/${id}`;
    if (!/^[\w.]{3,64}$/.test(id)) throw new Refused(400, "INVALID_ARGUMENT", `The role_id ${id} is invalid`);
    if (this.roles.has(name)) throw new Refused(409, "ALREADY_EXISTS", `A role named ${id} already exists`);
    const role = { ...(body["role"] as FakeRole), name };
    this.roles.set(name, role);
    return role;
  }

  #answerRole(id: string, verb: string, { method, body }: Call): object {
    const role = this.roles.get(`projects/${project}/roles/${id}`);
    if (role === undefined) throw new Refused(404, "NOT_FOUND", `The role named ${id} was not found`);
    if (method === "GET") return role;
    if ((role.deleted === true) !== (verb === "undelete"))
      throw new Refused(400, "FAILED_PRECONDITION", "The role is in another state");
    return Object.assign(role, body, { deleted: method === "DELETE" });
  }

  #createAccount({ body }: Call): object {
    const id = String(body["accountId"]);
    const email = `${id}@${project}.iam.gserviceaccount.com`;
    const { description } = body["serviceAccount"] as FakeAccount;
    if (!/^[a-z][-a-z0-9]{4,28}[a-z0-9]$/.test(id) || description.length > 256)
      throw new Refused(400, "INVALID_ARGUMENT", "The account's id or description is invalid");
    if (this.accounts.has(email)) throw new Refused(409, "ALREADY_EXISTS", `Service account ${id} already exists`);
    this.accounts.set(email, { description, createdAt: this.#now(), policy: { bindings: [], revision: 1 } });
    return { email, description };
  }

  #answerAccount(email: string, verb: string, call: Call): object {
    const account = this.accounts.get(email);
    if (account === undefined || !this.hasAccount(email)) throw new Refused(404, "NOT_FOUND", "Unknown service account");
    if (verb !== "") return this.#answerPolicy(account.policy, verb, call);
    if (call.method === "GET") return { email, description: account.description };
    this.accounts.delete(email);
    return {};
  }

  /** A caller that does not ask for version 3 sees no conditions. */
  #answerPolicy(policy: FakePolicy, verb: string, { body, query }: Call): object {
    if (verb === "setIamPolicy") this.#replacePolicy(policy, body);
    const { requestedPolicyVersion = Number(query.get("options.requestedPolicyVersion")) } = (body["options"] ?? {}) as {
      readonly requestedPolicyVersion?: number;
    };
    const bindings =
      requestedPolicyVersion === 3 ? policy.bindings : policy.bindings.map(({ role, members }) => ({ role, members }));
    return { etag: etagOf(policy), ...(bindings.length > 0 && { bindings }) };
  }

  /** A write without an etag overwrites whatever is there. */
  #replacePolicy(policy: FakePolicy, body: Call["body"]): void {
    const { etag = etagOf(policy), bindings, version } = body["policy"] as FakePolicy & { etag?: string; version?: number };
    if (etag !== etagOf(policy)) throw new Refused(409, "ABORTED", "There were concurrent policy changes");
    for (const { role, members = [], condition } of bindings) {
      const unknown = members.find(
        (member) => member.startsWith("serviceAccount:") && !this.hasAccount(member.split(":")[1] ?? ""),
      );
      if (unknown !== undefined) throw new Refused(400, "INVALID_ARGUMENT", `Service account ${unknown} does not exist.`);
      if (this.roles.get(role)?.deleted === true) throw new Refused(400, "INVALID_ARGUMENT", `Role (${role}) does not exist`);
      if (condition !== undefined && !(condition.title && condition.expression))
        throw new Refused(400, "INVALID_ARGUMENT", "A condition needs a title and an expression");
      if (condition !== undefined && version !== 3) throw new Refused(400, "INVALID_ARGUMENT", "Conditions need version 3");
    }
    policy.bindings = bindings;
    policy.revision += 1;
  }
}

const etagOf = ({ revision }: FakePolicy): string => Buffer.from(`policy ${revision}`).toString("base64");

/** The fake understands two demands of a condition: the names in a collection have a prefix, and no word with a hyphen follows it. */
function isMet(expression: string, resource: string): boolean {
  const emptyWords = [...expression.matchAll(/extract\('([^']+)\{word\}-'\) == ''/g)];
  if (emptyWords.some(([, prefix = ""]) => /^[^-]+-/.test(resource.split(prefix)[1] ?? ""))) return false;
  const clauses = [...expression.matchAll(/extract\('(\/\w+\/)\{name\}'\)\.startsWith\('([^']+)'\)/g)];
  return clauses.every(([, collection = "", prefix = ""]) => resource.split(collection)[1]?.startsWith(prefix) ?? true);
}
