/** Whom this member refuses although the CA signed their certificate, by the rows that it has applied. */
import { agents, agentLifecycle } from "@aether/core/internal/cluster/agent/state";
import { theCluster } from "@aether/core/internal/cluster/cluster/state";
import { adminSourcesIn, hasPrivateAddresses, isAdminAddress } from "@aether/core/internal/config/admin-sources";
import { reject, type Rejection } from "@aether/core/internal/kernel/command";
import type { Identity } from "@aether/core/internal/kernel/event";
import { loginRefusal } from "@aether/core/internal/identity/login/view";
import { isPersonRole, loginIdOf } from "@aether/core/internal/kernel/person";
import type { OperatorRow } from "@aether/core/internal/identity/operator/state";
import { accessRefusal, allOperators } from "@aether/core/internal/cluster/cluster/access";
import type { EventStore } from "@aether/store/internal/types";
import { adminFromFile, readFurtherAdminSources } from "@aether/system/internal/admin-from-file";
import type { PeerIdentity } from "./certificate-identity.ts";
import { pickRights, type Rights } from "@aether/core/internal/kernel/access-rights";
import { rightsOf } from "@aether/core/internal/identity/scope/rights";

/** Connections are checked this long after a logout, so that the person gets the answer before their connection is closed. */
const logoutMs = 200;

export class Revocations {
  /** Called when open connections are to be evaluated again. Must not throw. */
  onChange: () => void = () => undefined;
  /** A copy of the operators' rows, because connections are also checked while no store is open. */
  #rows: ReadonlyMap<string, OperatorRow> = new Map();
  /** Undefined if this member admits persons from everywhere, or leaves the choice to a cloud's firewall. */
  #adminSources: readonly string[] | undefined;
  #world: EventStore["world"] | null = null;

  /** Keeps up with the store for as long as that is open. */
  follow(store: Pick<EventStore, "world" | "onApplied">): void {
    const take = (): void => {
      this.#rows = new Map(allOperators(store.world).map(({ id, row }) => [id, row]));
      const configuration = theCluster(store.world)?.row.configuration;
      this.#adminSources = hasPrivateAddresses(configuration) ? undefined : adminSourcesIn(configuration);
      this.onChange();
    };
    this.#world = store.world;
    take();
    store.onApplied((changed) => {
      if (changed === null || [...changed].some(concernsAccess)) take();
      if ([...(changed ?? [])].some((thing) => thing.startsWith("login/"))) setTimeout(() => this.onChange(), logoutMs).unref();
    });
  }

  checkAccess({ name, role, issue = 0, isScoped }: Pick<PeerIdentity, "name" | "role" | "issue" | "isScoped">): Rejection | null {
    const agent = role === "agent" ? this.#world?.get(agents, name)?.row : undefined;
    if (agent !== undefined && agentLifecycle(agent) !== "active")
      return reject("unauthenticated", `node ${name} was revoked or has left`);
    if (loginIdOf(name) !== undefined) return loginRefusal(this.#world, name, issue, Date.now());
    // Only the row has the scope. Without it the holder would pass for a person of the whole cluster.
    if (isScoped === true && issue > (this.#rows.get(name)?.issue ?? 0))
      return reject("not_ready", `this member does not know the access of ${name} yet`, "ask again, or ask another member");
    return isPersonRole(role) ? accessRefusal(name, issue, this.#rows.get(name), Date.now()) : null;
  }

  /** For a person. Members and agents call from wherever they are. */
  refusalOfAddress(address: string): Rejection | null {
    const sources = this.#adminSources;
    if (sources === undefined || isAdminAddress(address, sources) || isAdminAddress(address, readFurtherAdminSources()))
      return null;
    const hint = `ask an operator to add it; or as root on each member's machine: echo ${address} > ${adminFromFile}`;
    return reject("forbidden", `your address ${address} is not in [network] admin_from of this cluster`, hint);
  }

  /** Of somebody whom `checkAccess` has accepted. */
  rightsOf({ name, role }: Identity): Rights {
    if (!isPersonRole(role) || this.#world === null) return {};
    return loginIdOf(name) === undefined ? pickRights(this.#rows.get(name) ?? {}) : rightsOf(this.#world, name);
  }

  /** For a command that another member forwards, which names a person and no certificate. */
  refusalOfActor(actor: Identity): Rejection | null {
    if (loginIdOf(actor.name) !== undefined) return loginRefusal(this.#world, actor.name, undefined, Date.now());
    const row = this.#rows.get(actor.name);
    return row === undefined ? null : this.checkAccess({ ...actor, issue: row.issue });
  }
}

/** The cluster's row has the recoveries, which void earlier rows. */
const concernsAccess = (thing: string): boolean => thing.startsWith("operator/") || thing.startsWith("cluster/");
