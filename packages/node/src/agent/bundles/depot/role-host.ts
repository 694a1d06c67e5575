/** The agent's use of the launcher. The first pull and the rollout driver share one, so that they measure the host's drift only once. */
import type { OfferedBundle } from "@aether/core/internal/bundles/catalogue/names";
import type { RoleIndex } from "@aether/core/internal/bundles/format/role-index";
import { needsPassword, passwordPath } from "@aether/core/internal/bundles/node-role/password";
import { rke2NodesInView } from "@aether/core/internal/bundles/rke2/view-key";
import { trustInView } from "@aether/core/internal/identity/signature/trust";
import { OneAtATime } from "@aether/core/internal/kernel/one-at-a-time";
import { pause } from "@aether/system/internal/wait";
import type { BundleSource } from "../../../host/role-bundle/source.ts";
import type { OperationHost } from "../../maintenance/operation/handlers.ts";
import type { View } from "../../ports.ts";
import { hasJoined } from "../components/rke2-join.ts";
import { LauncherFault, type LauncherResult } from "../launcher/events.ts";
import type { Inputs } from "../launcher/inputs.ts";
import type { LauncherOptions } from "../launcher/launch.ts";
import { runLauncher } from "../launcher/run.ts";
import { readInstalled, type Installed } from "../launcher/state.ts";
import { fetchRke2Inputs, type FetchedInputs } from "../rke2-inputs.ts";
import { openOffer, type DepotSource } from "./member-source.ts";

export type RolePorts = Pick<
  OperationHost,
  "node" | "root" | "version" | "program" | "access" | "fetchSecrets" | "clock" | "log" | "signal"
>;

export interface RoleCall {
  readonly signal: AbortSignal;
  readonly view: () => View;
  /** Tells what it waits for. */
  readonly waits?: ((why: string) => void) | undefined;
}

export type RunOptions = Omit<LauncherOptions, "root" | "launcherVersion" | "trust" | "signal">;

/** A check may read gigabytes. This is a little less than the pause between two reports, so that each has a new one. */
const driftKeptMs = 240_000;
const inputsPollMs = 3_000;

const fetchNothing = () => Promise.resolve([]);

const hasRke2 = (index: RoleIndex | undefined): boolean => index?.components.some(({ kind }) => kind === "rke2") === true;

const hosts = new WeakMap<RolePorts, RoleHost>();

export function roleHostOf(ports: RolePorts): RoleHost {
  return hosts.getOrInsertComputed(ports, () => new RoleHost(ports));
}

export class RoleHost {
  /** Called after each run that may have changed the host. */
  onChange = (): void => undefined;
  readonly #ports: RolePorts;
  readonly #queue = new OneAtATime();
  /** `run` is the launcher's run that installed the bundle which was checked. */
  #drift: { readonly run: string; readonly at: number; readonly lines: Promise<readonly string[]> } | undefined;

  constructor(ports: RolePorts) {
    this.#ports = ports;
  }

  get program(): RolePorts["program"] {
    return this.#ports.program;
  }

  readInstalled = (): Promise<Installed | null> => readInstalled(this.#ports.root);
  open = (offer: OfferedBundle, signal: AbortSignal): Promise<DepotSource> => openOffer(offer, this.#ports.access, signal);

  /** Rejects with a {@link LauncherFault} unless the run has ended well. */
  async run(options: RunOptions, { signal, view }: RoleCall): Promise<LauncherResult> {
    const { policy: trust } = trustInView(view().things);
    // Without any, the launcher would fall back on those that the host keeps, which the cluster may have withdrawn.
    if (trust === null && options.source !== undefined)
      throw new LauncherFault("signature", "the cluster has no signers", "name them: aether cluster signer set FILE");
    const result = await this.#launch({ ...options, trust, signal });
    if (options.verb !== "check" && options.verb !== "stage") await this.#noteChange(result);
    return requireSuccess(result);
  }

  /** Rejects as {@link run} does. A host with another role is refused. */
  async remove(role: string): Promise<LauncherResult> {
    const result = await this.#launch({ verb: "remove", role, signal: this.#ports.signal });
    await this.#noteChange(result);
    return requireSuccess(result);
  }

  /** A first installation is several runs of the launcher. A removal between two of them would find nothing, and the role would stay. */
  inTurn<A>(work: () => Promise<A>): Promise<A> {
    return this.#queue.run(work);
  }

  /** One line for each step that a repair would take. */
  findDrift({ run }: Installed): Promise<readonly string[]> {
    const now = this.#ports.clock.now();
    if (this.#drift?.run !== run || now - this.#drift.at >= driftKeptMs) this.#drift = { run, at: now, lines: this.#check() };
    return this.#drift.lines;
  }

  /** Waits until the cluster gives this node what the bundle needs. */
  async awaitInputs({ index }: BundleSource, call: RoleCall): Promise<Inputs> {
    for (;;) {
      const before = (await this.readInstalled())?.index;
      const found = [await this.#fetchRke2(index, before, call), await this.#fetchPassword(index, before)];
      const [waiting] = found.flatMap((one) => ("waiting" in one ? one.waiting : []));
      if (waiting === undefined)
        return Object.fromEntries(found.flatMap((one) => ("inputs" in one ? Object.entries(one.inputs) : [])));
      call.waits?.(waiting);
      await pause(this.#ports.clock, inputsPollMs, call.signal);
    }
  }

  async #fetchRke2(index: RoleIndex, before: RoleIndex | undefined, { view, signal }: RoleCall): Promise<FetchedInputs> {
    if (!hasRke2(index)) return { inputs: {} };
    const seen = view();
    const { node, root, fetchSecrets = fetchNothing } = this.#ports;
    const { mode, hasServed = false } = rke2NodesInView.get(seen, node) ?? {};
    // The launcher takes a token as the order to start anew. Only a person may give that order: the old cluster may yet be restored.
    if (mode === "first-server" && (hasServed || hasRke2(before)) && !hasJoined(root))
      throw new Error(
        "this host's RKE2 data is gone, and as the only server it would start an empty cluster; restore a snapshot of etcd, " +
          "or start from scratch: docs/guides/bundles/rke2.md#a-server-that-has-lost-its-data",
      );
    const found = await fetchRke2Inputs(seen, fetchSecrets, signal);
    // A host that has RKE2 can do with the part and the tokens on its disk.
    return "waiting" in found && hasRke2(before) ? { inputs: {} } : found;
  }

  /** Only once for a host: an account keeps its first password, and the daemon's copy must stay the same. */
  async #fetchPassword(index: RoleIndex, before: RoleIndex | undefined): Promise<FetchedInputs> {
    const hasDaemon = (one: RoleIndex): boolean => one.components.some(({ kind }) => kind === "aether_ops");
    const hasIt = before !== undefined && needsPassword(before) && (hasDaemon(before) || !hasDaemon(index));
    if (!needsPassword(index) || hasIt) return { inputs: {} };
    const path = passwordPath(index.role);
    const [answer = { fault: "no answer" }] = await (this.#ports.fetchSecrets ?? fetchNothing)([path]);
    if ("fault" in answer) return { waiting: `for its password (${answer.fault}); store it: aether secret set ${path} -` };
    return {
      inputs: {
        "onramp-password": Buffer.from(answer.value, "base64")
          .toString()
          .replace(/\r?\n$/, ""),
      },
    };
  }

  async #check(): Promise<readonly string[]> {
    const { outcome, steps, error } = await this.#launch({ verb: "check", signal: this.#ports.signal });
    if (error?.reason === "busy") this.#drift = undefined;
    if (error !== undefined) return error.reason === "busy" ? [] : [`it cannot be checked: ${error.message}`];
    if (outcome === "drifted" && steps.length === 0) return ["a run of the launcher was cut before its end"];
    return steps.map(({ kind, text }) => `${kind}: ${text}`);
  }

  /** A run that ends well has just verified every component. */
  async #noteChange({ error }: LauncherResult): Promise<void> {
    const run = error === undefined ? (await this.readInstalled())?.run : undefined;
    this.#drift = run === undefined ? undefined : { run, at: this.#ports.clock.now(), lines: Promise.resolve([]) };
    this.onChange();
  }

  #launch(options: Omit<LauncherOptions, "root" | "launcherVersion">): Promise<LauncherResult> {
    const { root, version, log } = this.#ports;
    const onEvent: LauncherOptions["onEvent"] = (event) => {
      // No terminal shows these notes, and some name what stays. A check would repeat its notes every few minutes.
      if (event.type === "note" && options.verb !== "check") log.info("role-note", { text: event.text });
      options.onEvent?.(event);
    };
    return runLauncher({ ...options, root, launcherVersion: version, onEvent });
  }
}

function requireSuccess(result: LauncherResult): LauncherResult {
  if (result.error === undefined) return result;
  const { reason, message, hint } = result.error;
  const left = result.left?.length ? `; not undone: ${result.left.join(", ")}` : "";
  throw new LauncherFault(reason, `${message}${left}`, hint, result.unitLog);
}
