/** Moves a guest's private address and its open connections along in a live migration (docs/internals/network.md). */
import { setTimeout as sleep } from "node:timers/promises";
import { groups, isNodeGroup, watchedGroups } from "@aether/core/internal/network/policy/groups";
import { networkAddressesInView, networkNodesInView } from "@aether/core/internal/network/protocol/view-key";
import type { View } from "../../ports.ts";
import { tolerateIf } from "../../workloads/runtime/tool.ts";
import type { Handover } from "../../workloads/tasks/ports.ts";
import type { Tunnels } from "../ports.ts";
import type { Programs } from "../programs.ts";
import { digestOf } from "../rule-text.ts";
import {
  isTranslated,
  keysOf,
  parseConnection,
  renderAddition,
  renderDeletion,
  type End,
  type TrackedConnection,
} from "./tracked-connection.ts";

export interface HandoverOptions {
  readonly node: string;
  readonly address: string;
  readonly router: Programs;
  readonly view: () => Pick<View, "epoch" | "things">;
  readonly probePeers: Tunnels["probePeers"];
  readonly peersMsMax?: number;
}

const probeAgainMs = 500;
/** The guest is the caller of the first kind, and the callee of the second, also behind a lasting address. */
const directions = ["--orig-src", "--reply-src"];

export class AddressHandover implements Handover {
  readonly #options: HandoverOptions;

  constructor(options: HandoverOptions) {
    this.#options = options;
  }

  async listPeers(): Promise<readonly string[]> {
    const { address, probePeers } = this.#options;
    const view = this.#options.view();
    const own = networkAddressesInView.get(view, address);
    const watched = new Set(watchedGroups((own?.groups ?? []).filter((group) => !isNodeGroup(group))));
    const ofInstances = networkAddressesInView
      .entries(view)
      .flatMap(([other, value]) => (other !== address && value.groups.some((group) => watched.has(group)) ? value.node : []));
    const entrances = networkNodesInView.entries(view).flatMap(([name, { isEntrance }]) => (isEntrance === true ? name : []));
    const names = [...new Set([...ofInstances, ...(watched.has(groups.entrances) ? entrances : [])])];
    // A peer that the source cannot reach has no connection to lose.
    const answers = await probePeers(names.filter((name) => name !== own?.node));
    return names.filter((name) => name !== own?.movingTo?.node && (name === own?.node || answers.has(name)));
  }

  async awaitPeers(names: readonly string[], signal: AbortSignal): Promise<void> {
    const { address, view, probePeers, peersMsMax = 30_000 } = this.#options;
    const giveUpAt = performance.now() + peersMsMax;
    for (;;) {
      const since = networkAddressesInView.get(view(), address)?.movingTo?.index ?? Infinity;
      const answers = await probePeers(names);
      const late = names.find((name) => (answers.get(name) ?? -1) < since);
      if (late === undefined) return;
      if (performance.now() >= giveUpAt) {
        const why = answers.has(late) ? "has not heard of the migration" : "does not answer the target through the tunnel";
        throw new Error(`the node ${late} talks to the guest and ${why}, so it would lose the guest; see: aether network`);
      }
      await sleep(probeAgainMs, undefined, { signal });
    }
  }

  async readConnections(): Promise<readonly string[]> {
    const { address, router } = this.#options;
    const lists = await Promise.all(
      directions.map((end) => router.run(["conntrack", "--dump", end, address, "--output", "save"])),
    );
    return [...new Set(lists.flatMap((list) => list.split("\n")))].filter((line) => line !== "");
  }

  async loadConnections(lines: readonly string[]): Promise<void> {
    const { address } = this.#options;
    const present = new Map((await this.#listTracked()).flatMap((each) => keysOf(each).map((key) => [key, each] as const)));
    const obsolete = new Set<TrackedConnection>();
    const added: TrackedConnection[] = [];
    for (const ofSource of lines.flatMap((line) => parseConnection(line) ?? [])) {
      if (ofSource.caller.host !== address && ofSource.callee.host !== address) continue;
      const wanted = asOnGuestsNode(ofSource, address);
      const conflicts = keysOf(wanted).flatMap((key) => present.get(key) ?? []);
      // This router tracks the connections of its own instances already. Any other entry is left from an earlier stay of the guest.
      if (conflicts.length > 0 && !isTranslated(wanted) && this.#hasEndHere(wanted)) continue;
      for (const conflict of conflicts) obsolete.add(conflict);
      added.push(wanted);
    }
    await this.#change([...obsolete], added);
  }

  /** On the source, after the commit. The guest's new router now translates its lasting addresses, also for callees on this node. */
  async untranslateConnections(): Promise<void> {
    const { address } = this.#options;
    const translated = (await this.#listTracked()).filter(
      (each) => each.caller.host === address && isLasting(each.dialled) && this.#hasEndHere(each),
    );
    await this.#change(
      translated,
      translated.map((each) => ({ ...each, dialled: each.callee })),
    );
  }

  async #listTracked(): Promise<readonly TrackedConnection[]> {
    return (await this.readConnections()).flatMap((line) => parseConnection(line) ?? []);
  }

  /** Whether the end that is not the guest is an instance of this node. */
  #hasEndHere({ caller, callee }: TrackedConnection): boolean {
    const { address, node, view } = this.#options;
    return [caller, callee].some(({ host }) => host !== address && networkAddressesInView.get(view(), host)?.node === node);
  }

  async #change(deleted: readonly TrackedConnection[], added: readonly TrackedConnection[]): Promise<void> {
    // conntrack opens /dev/stdin, which works for a pipe, but not for the socket that Node gives a child.
    const load = async (lines: readonly string[]): Promise<void> => {
      if (lines.length > 0)
        await this.#options.router.run(["sh", "-c", "cat | conntrack --load-file -"], `${lines.join("\n")}\n`);
    };
    if (deleted.length === 0) return load(added.map(renderAddition));
    await this.#whileDropping(async () => {
      // conntrack also fails for an entry that has timed out meanwhile.
      await load(deleted.map(renderDeletion)).catch(tolerateIf(() => this.#areGone(deleted)));
      await load(added.map(renderAddition));
    });
  }

  async #areGone(connections: readonly TrackedConnection[]): Promise<boolean> {
    const present = new Set((await this.#listTracked()).flatMap(keysOf));
    return !connections.flatMap(keysOf).some((key) => present.has(key));
  }

  /** The router answers an instance's packet that has no entry with a reset. The timeout ends the dropping if the agent dies. */
  async #whileDropping(work: () => Promise<void>): Promise<void> {
    const { address, router } = this.#options;
    const table = `table ip handover_${digestOf(address)}`;
    const removal = `add ${table}\ndelete ${table}\n`;
    const rules = `${table} {
  set guest { type ipv4_addr; flags timeout; elements = { ${address} timeout 10s }; }
  chain dropping { type filter hook prerouting priority raw; ip saddr @guest drop; ip daddr @guest drop; }
}\n`;
    await router.run(["nft", "--file", "-"], removal + rules);
    try {
      await work();
    } finally {
      await router.run(["nft", "--file", "-"], removal);
    }
  }
}

/** Lasting addresses lie in 240.0.0.0/5. */
const isLasting = ({ host }: End): boolean => /^24[0-7]\./.test(host);

/** The caller's router translates a lasting address, and the callee's router a port. The source may have been both. */
function asOnGuestsNode(connection: TrackedConnection, guest: string): TrackedConnection {
  const { caller, dialled, callee } = connection;
  if (caller.host !== guest) return isLasting(dialled) ? { ...connection, dialled: callee } : connection;
  return isLasting(dialled) || callee.host === guest ? connection : { ...connection, callee: dialled, seenCaller: caller };
}
