/** What a member's provider gives to fences: the switch of the fence level `provider`, and the places where secrets are looked up. */
import { existsSync } from "node:fs";
import { dirname, join } from "node:path";
import { memberRegistryOf } from "@aether/cloud/internal/local/layout";
import type { Secrets } from "@aether/cloud/internal/contract/provider";
import { agents, isMonitored } from "@aether/core/internal/cluster/agent/state";
import { theCluster } from "@aether/core/internal/cluster/cluster/state";
import { isProvided } from "@aether/core/internal/cluster/fence-levels/effective-levels";
import type { NodeFile } from "@aether/core/internal/config/node-file";
import { fences } from "@aether/core/internal/fencing/fence/state";
import { isCloud } from "@aether/core/internal/kernel/grammar";
import type { World } from "@aether/core/internal/kernel/world";
import { members } from "@aether/core/internal/cluster/member/state";
import { probeAddress } from "../../cluster/client/probe-address.ts";
import type { OpenProvider } from "../../cluster/provider/open.ts";
import type { CaKeys } from "../../workloads/secrets/seal.ts";
import { MemberSecrets } from "../../workloads/secrets/service.ts";
import type { FenceDevice, ResolveSecret } from "../devices/fence-device.ts";

export interface MemberParts {
  readonly configuration: NodeFile;
  readonly store: { readonly world: World };
  readonly dialAt: (address: string) => string;
  /** Cluster time. */
  readonly now: () => number;
  /** Without them the cluster's own secrets cannot be read. */
  readonly caKeys?: CaKeys;
}

/** Before a local node is fenced for its silence, an agent that has just been started gets this long to speak. */
const localBootMs = 10_000;

export class MemberProvider {
  readonly secrets: MemberSecrets;
  readonly #parts: MemberParts;
  /** Switches that are open together share the vendor's login and rate limit. */
  #shared: { readonly opened: Promise<OpenProvider | { readonly why: string }>; users: number } | null = null;

  constructor(parts: MemberParts) {
    this.#parts = parts;
    const { configuration, store, caKeys = async () => [] } = parts;
    this.secrets = new MemberSecrets({ node: configuration.node.name, store, caKeys, provider: this });
  }

  async openSwitch(node: string, signal: AbortSignal): Promise<FenceDevice> {
    const { configuration, store, dialAt, now } = this.#parts;
    if (!isProvided(store.world, node)) throw new Error(`the cluster's provider has no machine that is known to be node ${node}`);
    if (!this.#isInCloud()) return this.#openLocal(node, signal);
    const { CloudFenceDevice } = await import("./cloud-device.ts");
    const { provider, pace, close } = await this.#connect();
    const isAwake = async (address: string) => (await probeAddress(dialAt(address), configuration.cluster.id)).is === "member";
    const parts = { world: store.world, own: configuration.node.name, compute: provider.compute, isAwake, now, pace, close };
    return new CloudFenceDevice(parts, node, signal);
  }

  readonly resolveSecret: ResolveSecret = (reference) => this.secrets.lookUp(reference, "switch");

  /**
   * The folder of secrets in files. It lies beside the data folder, which a repair may move away. In a local cluster it is
   * `AETHER_HOME/secrets`.
   */
  secretsFolder(): string {
    const root = this.#localRoot();
    return join(dirname(root === null ? this.#parts.configuration.dataDir : dirname(root)), "secrets");
  }

  /** Undefined where there is no cloud, or it keeps no secrets. */
  async withCloudStore<T>(use: (store: Secrets) => Promise<T>): Promise<T | undefined> {
    if (!this.#isInCloud()) return undefined;
    const { provider, close } = await this.#connect();
    try {
      return provider.secrets && (await use(provider.secrets));
    } finally {
      await close();
    }
  }

  async #openLocal(name: string, signal: AbortSignal): Promise<FenceDevice> {
    const { node, dataDir } = this.#parts.configuration;
    const { world } = this.#parts.store;
    const root = this.#localRoot();
    if (root === null)
      throw new Error(`member ${node.name} was not started by the local provider, and knows no node's processes`);
    const agent = world.get(agents, name)?.row;
    const fence = world.get(fences, name)?.row;
    const local = {
      root,
      nodesDir: dirname(dirname(dataDir)),
      name,
      isMember: world.get(members, name)?.row.left === false,
      key: agent !== undefined && isMonitored(agent) ? agent.key : null,
      bootMs: fence?.state === "acting" && fence.cause === "silence" ? localBootMs : 0,
    };
    return (await import("./local-device.ts")).openLocalFenceDevice(local, signal);
  }

  /**
   * The folder of the local cluster, or null if this member belongs to none. It is known by the CA, which such members read from
   * `AETHER_HOME/clusters/NAME/pki`.
   */
  #localRoot(): string | null {
    const root = /^file:(.+)\/pki\/[^/]+$/s.exec(this.#parts.configuration.tls.ca)?.[1];
    return root !== undefined && existsSync(memberRegistryOf(root)) ? root : null;
  }

  #isInCloud(): boolean {
    return isCloud(theCluster(this.#parts.store.world)?.row.provider ?? "local");
  }

  /** Opens the provider, or shares the open one. The caller must call `close` exactly once, and the last `close` ends the login. */
  async #connect(): Promise<OpenProvider> {
    const { configuration, store } = this.#parts;
    const { openProvider } = await import("../../cluster/provider/open.ts");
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
