/**
 * Makes a bare host its role, and from then on reports what it has and its drift (docs/internals/bundles.md). It installs only on a
 * host that has no role bundle: every later change is a rollout's.
 */
import { randomBytes } from "node:crypto";
import type { OfferedBundle } from "@aether/core/internal/bundles/catalogue/names";
import { listBlobs } from "@aether/core/internal/bundles/format/role-index";
import type { RoleReceipt, RoleReport } from "@aether/core/internal/bundles/node-role/events";
import { rolesInView, type NodeRoleView } from "@aether/core/internal/bundles/node-role/view-key";
import { trustInView } from "@aether/core/internal/identity/signature/trust";
import { backoffMs } from "@aether/core/internal/kernel/backoff";
import { bytesText } from "@aether/core/internal/kernel/text/bytes-text";
import { errorText } from "@aether/core/internal/kernel/text/error-text";
import { pause } from "@aether/system/internal/wait";
import { oneLine } from "../../maintenance/operation/bounds.ts";
import type { Reporter } from "../../maintenance/operation/handler.ts";
import type { OperationHost } from "../../maintenance/operation/handlers.ts";
import { formatDrift } from "../../maintenance/rollout/system-report.ts";
import type { Orders } from "../../ports.ts";
import { faultText, LauncherFault, type LauncherEvent } from "../launcher/events.ts";
import type { Installed } from "../launcher/state.ts";
import type { RoleCall, RoleHost } from "./role-host.ts";

export interface PullPorts extends Pick<OperationHost, "node" | "clock" | "log" | "signal" | "onChange"> {
  readonly host: RoleHost;
  /** Why this agent may not change its host. */
  readonly refusal: string | null;
}

const reportEveryMs = 300_000;
const busyMs = 3_000;
const retryMs = { first: 10_000, most: 3_600_000 };

export class FirstPull implements Reporter {
  readonly #ports: PullPorts;
  #orders: Orders | undefined;
  /** What a pass depends on, of the view. */
  #basis = "";
  #woken = new AbortController();
  #report: RoleReport | undefined;
  #attempt: Pick<RoleReceipt, "run" | "steps"> = { run: "", steps: [] };
  #failures = 0;

  constructor(ports: PullPorts) {
    this.#ports = ports;
    ports.host.onChange = () => this.#report?.state === "installing" || this.#woken.abort();
    void this.#loop();
  }

  get states(): Readonly<Record<string, RoleReceipt>> {
    const isAsked = this.#orders !== undefined && rolesInView.has(this.#orders.view, this.#ports.node);
    return isAsked && this.#report ? { [rolesInView.key(this.#ports.node)]: { ...this.#report, ...this.#attempt } } : {};
  }

  obey(orders: Orders): void {
    this.#orders = orders;
    const { view, settled } = orders;
    const basis = JSON.stringify([rolesInView.get(view, this.#ports.node), trustInView(view.things).policy, settled]);
    if (basis === this.#basis) return;
    this.#basis = basis;
    this.#failures = 0;
    this.#woken.abort();
  }

  async #loop(): Promise<void> {
    const { clock, signal, node } = this.#ports;
    while (!signal.aborted) {
      this.#woken = new AbortController();
      const orders = this.#orders;
      const woken = AbortSignal.any([this.#woken.signal, signal]);
      const wanted = orders?.settled === true ? rolesInView.get(orders.view, node) : undefined;
      const call = orders && { signal, view: () => (this.#orders ?? orders).view };
      const pauseMs =
        wanted &&
        call &&
        (await this.#pass(wanted, call, woken).catch((error: unknown) => (woken.aborted ? 0 : this.#fail(error))));
      await pause(clock, pauseMs ?? reportEveryMs, woken).catch(() => undefined);
    }
  }

  /** Returns the pause before the next one. */
  async #pass({ role, offer }: NodeRoleView, call: RoleCall, woken: AbortSignal): Promise<number> {
    const { host, refusal } = this.#ports;
    if (refusal !== null) throw new Error(refusal);
    const installed = await host.readInstalled();
    if (installed !== null) this.#reportInstalled(role, installed, await host.findDrift(installed));
    else if (typeof offer === "string") this.#reportState("waiting", offer);
    else return host.inTurn(() => this.#install(offer, call, woken)).then(() => 0);
    return reportEveryMs;
  }

  /** A new offer ends the download and the wait for inputs. Once the host is being changed, that goes on to its end. */
  async #install(offer: OfferedBundle, call: RoleCall, woken: AbortSignal): Promise<void> {
    const { host } = this.#ports;
    const preparing = { ...call, signal: woken, waits: (why: string) => this.#reportState("waiting", why) };
    this.#attempt = { run: randomBytes(4).toString("hex"), steps: [] };
    this.#reportState("installing", "");
    const source = await host.open(offer, call.signal);
    await host.run({ verb: "stage", source }, preparing);
    const { blobs, bytes } = source.fetched;
    this.#step("fetch", `${offer.version}: ${blobs} of ${listBlobs(source.index).length} blobs, ${bytesText(bytes)}`);
    const inputs = await host.awaitInputs(source, preparing);
    this.#reportState("installing", "");
    let changes: string[] = [];
    const onEvent = (event: LauncherEvent): void => {
      if (event.type === "step") changes.push(event.text);
      if (event.type !== "verified") return;
      this.#step(
        event.kind,
        changes.length > 1 ? `${changes.length} changes: ${changes.join("; ")}` : (changes[0] ?? "no change"),
      );
      changes = [];
    };
    await host.run({ verb: "install", source, inputs, onEvent }, call);
    this.#ports.log.info("role-installed", { role: offer.role, version: offer.version });
  }

  #fail(error: unknown): number {
    // `node bootstrap` starts the agent from within a run of the launcher.
    if (error instanceof LauncherFault && error.reason === "busy") {
      this.#reportState("waiting", error.message);
      return busyMs;
    }
    const why = error instanceof LauncherFault ? faultText(error) : errorText(error);
    this.#ports.log.warn("role-failed", { why });
    this.#reportState("failed", why);
    return backoffMs(retryMs.first, this.#failures++, retryMs.most);
  }

  #reportInstalled(wanted: string, { id, index: { role, version } }: Installed, drift: readonly string[]): void {
    const facts = { installed: { id, role, version }, drift: formatDrift(drift), driftCount: drift.length };
    if (role === wanted) this.#reportState("installed", "", facts);
    else
      this.#reportState(
        "failed",
        `its host has the role ${role}; to remove that: aether bundle uninstall ${this.#ports.node}`,
        facts,
      );
  }

  #reportState(state: RoleReport["state"], why: string, facts: Partial<RoleReport> = {}): void {
    this.#report = { state, why: oneLine(why, 500), installed: null, drift: [], driftCount: 0, ...facts };
    this.#ports.onChange();
  }

  #step(step: string, text: string): void {
    this.#attempt = { ...this.#attempt, steps: [...this.#attempt.steps, { step, text: oneLine(text, 200) }] };
    this.#ports.onChange();
  }
}
