/** What all Redfish services share (DMTF DSP0266): links, sessions, actions and power states. */
import { realUuid } from "@aether/core/internal/metal/hardware/identity";
import { at, listAt, textAt } from "../../bmc/json.ts";
import { isRefused, Refused } from "../../bmc/refused.ts";
import { basicLogin, hasBusyStatus, type Dialect, type Session } from "../../bmc/session.ts";
import type { PowerReading } from "../fence-device.ts";
import { explain, classifyError } from "./quirks.ts";

export const rootLink = "/redfish/v1/";

export const linkAt = (resource: unknown, ...path: readonly string[]): string | undefined =>
  textAt(resource, ...path, "@odata.id");

export const linksIn = (resource: unknown, ...path: readonly string[]): readonly string[] =>
  listAt(resource, ...path).flatMap((member) => linkAt(member) ?? []);

const managersMax = 4;
/** iDRAC 10 refuses On for up to about a minute after a power-off. */
const settlingTriesMax = 19;
const settlingPauseMs = 5_000;

/** The resources of the BMCs that manage a system. */
export async function fetchManagers(session: Session, system: unknown): Promise<readonly unknown[]> {
  const managers: unknown[] = [];
  for (const link of linksIn(system, "Links", "ManagedBy").slice(0, managersMax)) managers.push(await session.get(link));
  return managers;
}

/**
 * A service may demand the resource's ETag (DSP0266, "ETags"). Some refuse their own weak one, and some any (sushy, connector.py). So it is
 * tried as given, without `W/`, and not at all.
 */
export async function patch(session: Session, link: string, body: object): Promise<void> {
  const etag = (await session.send({ method: "GET", link })).header("etag") ?? "";
  for (const form of new Set([etag, etag.replace(/^W\//, ""), ""]))
    try {
      return void (await session.send({ method: "PATCH", link, body, ...(form !== "" && { headers: { "If-Match": form } }) }));
    } catch (error) {
      if (form === "" || !isRefused(error, 412)) throw error;
    }
}

export const redfish: Dialect = {
  headers: { "OData-Version": "4.0" },
  explain,
  // A vendor's known error decides. Only without one does the status.
  isBusy: (reply) => (classifyError(reply.body) ?? (hasBusyStatus(reply) && "busy")) === "busy",
  async logIn(credentials, send) {
    // Without sessions, or without a free one, each request carries the password instead (HTTP Basic).
    const root = await send({ method: "GET", link: rootLink }).catch((error: unknown) => {
      if (!isRefused(error, 401)) throw error;
    });
    const link = linkAt(root?.body, "Links", "Sessions");
    if (link === undefined) return basicLogin(credentials);
    try {
      const reply = await send({ method: "POST", link, body: { UserName: credentials.user, Password: credentials.password } });
      const token = reply.header("x-auth-token");
      // A Location may have the device's own name for itself, which need not be ours.
      const session = (reply.header("location") ?? linkAt(reply.body))?.replace(/^https?:\/\/[^/]+/, "");
      return { ...(token === undefined ? basicLogin(credentials) : { headers: { "X-Auth-Token": token } }), link: session };
    } catch (error) {
      const isUsedUp = error instanceof Refused && classifyError(error.reply.body) === "no-sessions";
      if (isUsedUp || isRefused(error, 404, 405, 501, 503)) return basicLogin(credentials);
      throw error;
    }
  },
};

const powerStates = new Map<unknown, PowerReading["power"]>([
  ["On", "on"],
  ["Paused", "on"],
  ["Off", "off"],
  ["PoweringOn", "changing"],
  ["PoweringOff", "changing"],
]);

/** An action of a schema, and its parameter. */
export interface Control {
  readonly action: string;
  readonly parameter: string;
}

/** A resource with a `PowerState` and an action that changes it. */
export class PoweredResource {
  readonly session: Session;
  readonly #link: string;
  readonly #control: Control;

  constructor(session: Session, link: string, control: Control) {
    this.session = session;
    this.#link = link;
    this.#control = control;
  }

  async read(): Promise<PowerReading> {
    const { resource } = await this.#readWithAction();
    const state = textAt(resource, "PowerState")?.trim();
    const serial = textAt(resource, "SerialNumber");
    const words = `${serial ? `(serial ${serial}) ` : ""}has ${state === undefined ? "no PowerState" : `PowerState ${state}`}`;
    // The UUID of an outlet or another resource says nothing of the host.
    const systemUuid = this.#control.action.startsWith("ComputerSystem.") ? realUuid(textAt(resource, "UUID") ?? "") : null;
    return {
      power: at(resource, "PowerStateInTransition") === true ? "changing" : (powerStates.get(state) ?? "unknown"),
      evidence: `${this.#name} ${this.session.quote(words)}`,
      ...(systemUuid !== null && { systemUuid }),
    };
  }

  /**
   * Orders the first of `values` that the service allows. iLO and iDRAC refuse an order for the current state, so a refusal counts as
   * success when the power is already `goal`.
   */
  async order(values: readonly string[], goal?: "on" | "off"): Promise<void> {
    const { action, target } = await this.#readWithAction();
    const allowed = await this.#allowedBy(action);
    const value = values.find((one) => allowed.length === 0 || allowed.includes(one));
    if (value === undefined)
      throw new Error(`${this.#name} offers no ${values.join(" or ")}, only ${this.session.quote(allowed.join(", "))}`);
    for (let tries = 1; ; tries++)
      try {
        return void (await this.session.send({ method: "POST", link: target, body: { [this.#control.parameter]: value } }));
      } catch (error) {
        if (!isRefused(error, 400, 409)) throw error;
        if ((await this.read()).power === goal) return;
        const isSettling = goal === "on" && classifyError(error.reply.body) === "settling";
        if (!isSettling || tries === settlingTriesMax) throw error;
        await this.session.sleep(settlingPauseMs);
      }
  }

  get #name(): string {
    return new URL(this.#link, this.session.origin).href;
  }

  /** Throws unless the resource has the action. Managers and enclosures have a `PowerState` too, which says nothing of the node. */
  async #readWithAction() {
    const resource = await this.session.get(this.#link);
    const action = at(resource, "Actions", `#${this.#control.action}`);
    const target = textAt(action, "target");
    if (target === undefined) throw new Error(`${this.#name} has no action ${this.#control.action}; check the path of the url`);
    return { resource, action, target };
  }

  /**
   * The values that the action's parameter may have. Empty if the service does not say. XClarity may say it in an ActionInfo
   * (lenovo/python-redfish-lenovo, get_system_reset_types.py).
   */
  async #allowedBy(action: unknown): Promise<readonly unknown[]> {
    const { parameter } = this.#control;
    const listed = listAt(action, `${parameter}@Redfish.AllowableValues`);
    const link = textAt(action, "@Redfish.ActionInfo");
    if (listed.length > 0 || link === undefined) return listed;
    const info = await this.session.get(link).catch(() => undefined);
    return listAt(
      listAt(info, "Parameters").find((one) => at(one, "Name") === parameter),
      "AllowableValues",
    );
  }
}
