/** A host for tests: the shipped agent in this process. Its reboot is a script that leaves a file, and the test does the booting. */
import { randomUUID } from "node:crypto";
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Agent } from "@aether/node/internal/agent/agent";
import { WithHostControl } from "@aether/node/internal/agent/maintenance/host-control/with-host-control";
import { Executor } from "@aether/node/internal/agent/maintenance/operation/executor";
import { kindsOn } from "@aether/node/internal/agent/maintenance/operation/handlers";
import { ArtifactCache, type MemberAccess } from "@aether/node/internal/agent/workloads/artifacts/cache";
import { secretFetcher } from "@aether/node/internal/agent/workloads/resources/fetch-secrets";
import { makeKey } from "@aether/node/internal/agent/link/keys";
import type { AgentIdentity } from "@aether/node/internal/agent/ports";
import { emptyView } from "@aether/node/internal/agent/link/view";
import { agentFolder } from "@aether/node/internal/cluster/configuration/agent-folder";
import { idlePorts, joinTestAgent, startTestAgent } from "@aether/node/internal/testing/test-agent";

export class StandInBox {
  readonly #folder: string;
  readonly #identity: AgentIdentity;
  readonly #key: string;
  #agent: Agent | undefined;
  #booted = { bootId: "", reboot: "off" };
  #stopping = new AbortController();

  static async join(parent: string, addresses: readonly string[], token: string, name: string): Promise<StandInBox> {
    const key = makeKey();
    const identity = await joinTestAgent(addresses[0] ?? "", token, name, key);
    if ("reason" in identity) throw new Error(identity.message);
    return new StandInBox(join(parent, name), { ...identity, addresses }, key);
  }

  constructor(folder: string, identity: AgentIdentity, key: string) {
    this.#folder = folder;
    this.#identity = identity;
    this.#key = key;
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, "reboot"), '#!/bin/sh\necho "$1" >> "$0.orders"\n', { mode: 0o755 });
  }

  /** Into what it was told to reboot, over all its boots. */
  get orders(): readonly string[] {
    const file = join(this.#folder, "reboot.orders");
    return existsSync(file) ? readFileSync(file, "utf8").split("\n").slice(0, -1) : [];
  }

  get access(): AgentIdentity & MemberAccess {
    return { ...this.#identity, key: this.#key };
  }

  /** What system drivers take for its disk. */
  get root(): string {
    return join(this.#folder, "root");
  }

  /** `reboot`: AETHER_REBOOT. */
  boot(reboot = join(this.#folder, "reboot")): void {
    this.#booted = { bootId: randomUUID(), reboot };
    this.restartAgent();
  }

  /** In the same boot. */
  restartAgent(): void {
    this.stop();
    const { signal } = (this.#stopping = new AbortController());
    const { log, clock } = idlePorts();
    const idle = { obey: () => undefined, observe: () => ({ running: [], states: {} }) };
    const shared = {
      ...this.#booted,
      node: this.#identity.name,
      folder: agentFolder(this.#folder),
      access: () => this.access,
      log,
      clock,
      signal,
      onChange: () => this.#agent?.report(),
    };
    const kinds = kindsOn({
      ...shared,
      root: this.root,
      version: "0.6.0",
      program: [process.execPath, join(import.meta.dirname, "../../../node/dist/aetherd.js")],
      artifacts: new ArtifactCache(this.#folder, shared.access),
      fetchSecrets: secretFetcher(this.#key, () => ({
        session: { member: this.access.addresses[0] ?? null },
        access: this.access,
      })),
      sessionFault: () => null,
      heardAt: () => 0,
      redial: () => this.#agent?.redial(),
    });
    const work = new Executor(new WithHostControl(idle, emptyView, shared), emptyView, { ...shared, kinds });
    this.#agent = startTestAgent(this.#identity, this.#key, { boot: shared.bootId, work });
  }

  stop(): void {
    this.#stopping.abort();
    this.#agent?.stop();
  }
}
