/** What a member's provider gives to fences: the level `provider`, and the places of secrets. */
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { memberRegistryOf } from "@aether/cloud/local/layout";
import { agents, isJudged } from "@aether/core/agent/state";
import { theCluster } from "@aether/core/cluster/state";
import type { NodeFile } from "@aether/core/config/node-file";
import type { SecretReference } from "@aether/core/config/references";
import { fences } from "@aether/core/fence/state";
import { isProvided } from "@aether/core/fencing/state";
import { isCloud } from "@aether/core/kernel/grammar";
import type { World } from "@aether/core/kernel/world";
import { members } from "@aether/core/node/state";
import { value as reveal } from "effect/Redacted";
import { lookAtAddress } from "../client/look-at-address.ts";
import type { OpenProvider } from "../fleet/connect.ts";
import type { PowerSwitch, ResolveSecret } from "./power-switch.ts";
import { secretResolver } from "./secrets.ts";

export interface MemberParts {
  readonly configuration: NodeFile;
  readonly store: { readonly world: World };
  readonly dialAt: (address: string) => string;
  /** Cluster time. */
  readonly now: () => number;
}

const localBootMs = 10_000;

export class MemberProvider {
  readonly #p: MemberParts;
  /** Switches that are open together share the vendor's login and rate limit. */
  #shared: { readonly opened: Promise<OpenProvider | { readonly why: string }>; users: number } | null = null;

  constructor(p: MemberParts) {
    this.#p = p;
  }

  async openSwitch(node: string, signal: AbortSignal): Promise<PowerSwitch> {
    const { configuration, store, dialAt, now } = this.#p;
    if (!isProvided(store.world, node)) throw new Error(`the cluster's provider has no machine that is known to be node ${node}`);
    if (!this.#isInCloud()) return this.#openLocal(node, signal);
    const { CloudSwitch } = await import("./cloud-switch.ts");
    const { provider, pace, close } = await this.#connect();
    const isAwake = async (address: string) => (await lookAtAddress(dialAt(address), configuration.cluster.id)).is === "member";
    const parts = { world: store.world, own: configuration.node.name, compute: provider.compute, isAwake, now, pace, close };
    return new CloudSwitch(parts, node, signal);
  }

  readonly resolveSecret: ResolveSecret = (reference) => {
    const [{ configuration, store }, root] = [this.#p, this.#localRoot()];
    return secretResolver({
      member: configuration.node.name,
      env: process.env,
      // Beside the data folder, which a repair may move away.
      folder: join(dirname(root === null ? configuration.dataDir : dirname(root)), "secrets"),
      configuration: theCluster(store.world)?.row.configuration,
      fromStore: (wanted) => this.#fromStore(wanted),
    })(reference);
  };

  async #openLocal(name: string, signal: AbortSignal): Promise<PowerSwitch> {
    const [{ node, dataDir }, { world }, root] = [this.#p.configuration, this.#p.store, this.#localRoot()];
    if (root === null)
      throw new Error(`member ${node.name} was not started by the local provider, and knows no node's processes`);
    const [agent, fence] = [world.get(agents, name)?.row, world.get(fences, name)?.row];
    const local = {
      root,
      nodesDir: dirname(dirname(dataDir)),
      name,
      isMember: world.get(members, name)?.row.left === false,
      key: agent !== undefined && isJudged(agent) ? agent.key : null,
      bootMs: fence?.state === "acting" && fence.cause === "silence" ? localBootMs : 0,
    };
    return (await import("./local-switch.ts")).openLocalSwitch(local, signal);
  }

  /** The members of a local cluster read the CA from `AETHER_HOME/clusters/NAME/pki`. */
  #localRoot(): string | null {
    const root = /^file:(.+)\/pki\/[^/]+$/s.exec(this.#p.configuration.tls.ca)?.[1];
    return root !== undefined && existsSync(memberRegistryOf(root)) ? root : null;
  }

  #isInCloud(): boolean {
    return isCloud(theCluster(this.#p.store.world)?.row.provider ?? "local");
  }

  async #fromStore(reference: SecretReference): Promise<string | undefined> {
    if (!this.#isInCloud()) return undefined;
    const { ask } = await import("../fleet/calls.ts");
    const { provider, close } = await this.#connect();
    try {
      if (provider.secrets === undefined) return undefined;
      const asked = await ask(provider.secrets.resolve(reference), AbortSignal.timeout(30_000));
      if (asked.ok) return reveal(asked.value.value);
      throw new Error(`At ${provider.name}: ${asked.error.message}`);
    } finally {
      await close();
    }
  }

  async #connect(): Promise<OpenProvider> {
    const { configuration, store } = this.#p;
    const { openProvider } = await import("../fleet/connect.ts");
    const shared = (this.#shared ??= {
      opened: openProvider(theCluster(store.world)?.row.configuration, configuration),
      users: 0,
    });
    shared.users += 1;
    const opened = await shared.opened.catch((error: Error) => ({ why: error.message }));
    const close = async (): Promise<void> => {
      if (--shared.users > 0) return;
      this.#shared = null;
      if ("close" in opened) await opened.close().catch(() => undefined);
    };
    if ("close" in opened) return { ...opened, close };
    await close();
    throw new Error(`member ${configuration.node.name} cannot call the vendor: ${opened.why}`);
  }
}
