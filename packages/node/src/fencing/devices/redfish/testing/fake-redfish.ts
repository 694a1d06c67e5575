/** A Redfish service with one system and two outlets, in the shapes of fixtures/redfish, with the faults of real ones. */
import { readFileSync } from "node:fs";
import { at, listAt, objectAt, textAt } from "../../../bmc/json.ts";
import { FakeDevice, ok, type Call, type Response } from "../../../bmc/testing/fake-device.ts";

const fixture = (name: string) =>
  JSON.parse(readFileSync(new URL(`../../../../../../../fixtures/redfish/${name}`, import.meta.url), "utf8"));

export const systemPath = "/redfish/v1/Systems/S7";
export const outletPaths = ["A1", "A2"].map((id) => `/redfish/v1/PowerEquipment/RackPDUs/1/Outlets/${id}`);
export const sessionsPath = "/redfish/v1/SessionService/Sessions";

type Refusals = Readonly<Record<"busy" | "noSessions" | "alreadySo", Response>>;
export const vendors: Readonly<Record<string, Partial<Refusals>>> = fixture("vendors.json");

export const refusal = (status: number, key: string, Message = key): Response => ({
  status,
  body: {
    error: { code: "Base.1.8.GeneralError", message: "", "@Message.ExtendedInfo": [{ MessageId: `Base.1.8.${key}`, Message }] },
  },
});

const standard: Refusals = {
  busy: { ...refusal(503, "ServiceTemporarilyUnavailable"), headers: { "Retry-After": "2" } },
  noSessions: refusal(503, "SessionLimitExceeded"),
  alreadySo: { status: 204 },
};

export interface Faults {
  readonly vendor?: string;
  /** So many requests are refused before each that is served. */
  readonly busy?: number;
  readonly sessionsMax?: number;
  /** So many readings after an order show the old state. */
  readonly lag?: number;
  readonly ignoresOrders?: boolean;
}

export class FakeRedfish extends FakeDevice {
  readonly #resources: Record<string, Record<string, unknown>> = fixture("service.json");
  readonly #stale = new Map<string, unknown[]>();
  #requests = 0;
  readonly faults: Faults;
  /** The values of all accepted orders. */
  readonly orders: string[] = [];
  /** The system has lost power, or is reset. */
  onPowerLoss: () => void = () => undefined;
  /** What the system has started from: an image's URL, or a target such as "Pxe" or "Hdd". */
  readonly boots: string[] = [];
  /** The override that the next start uses up. */
  nextBoot: Readonly<Record<string, unknown>> = {};
  now = (): number => performance.now();
  /** When the system was last switched off. */
  offAt = -Infinity;

  // What profiles.ts changes.
  vendor: string | undefined;
  /** They see each request that is logged in, and may answer it. */
  readonly filters: ((call: Call) => Response | undefined)[] = [];
  /** The target that boots the virtual CD drive, and the drives that the firmware does not see. */
  virtualCd = "Cd";
  readonly unbootable = new Set<string>();
  /** The form of the ETag that a PATCH must have. */
  ifMatch: "weak" | "strong" | "none" = "weak";

  constructor(faults: Faults = {}) {
    super();
    this.vendor = faults.vendor;
    this.faults = faults;
  }

  /** It may be changed, and is made if it is missing. */
  resource(path: string): Record<string, unknown> {
    return (this.#resources[path] ??= {});
  }

  protected answer(call: Call): Response {
    const response = ++this.#requests % ((this.faults.busy ?? 0) + 1) === 0 ? this.#route(call) : this.#refusals.busy;
    return { ...response, headers: { "OData-Version": "4.0", ...response.headers } };
  }

  get #refusals(): Refusals {
    return { ...standard, ...vendors[this.vendor ?? ""] };
  }

  #route(call: Call): Response {
    const { method, path, headers, body } = call;
    if (method === "GET" && path === "/redfish") return ok({ v1: "/redfish/v1/" });
    if (method === "POST" && path === sessionsPath) return this.#logIn(body);
    if (path !== "/redfish/v1" && this.sessionOf(headers["x-auth-token"]) === undefined && !this.hasPassword(call))
      return refusal(401, "NoValidSession");
    if (method === "DELETE" && this.sessions.delete(path.replace(`${sessionsPath}/`, ""))) return { status: 204 };
    for (const filter of this.filters) {
      const response = filter(call);
      if (response !== undefined) return response;
    }
    if (method === "POST") return this.#act(call);
    if (method === "PATCH") return this.#patch(call);
    const resource = this.#resources[path];
    const stale = this.#stale.get(path)?.pop();
    if (method !== "GET" || resource === undefined) return refusal(404, "ResourceMissingAtURI");
    const shown = ok({ "@odata.id": path, ...resource, ...(stale !== undefined && { PowerState: stale }) });
    return { ...shown, headers: { ETag: this.#etag } };
  }

  get #etag(): string {
    return `W/"${this.orders.length}"`;
  }

  #patch({ path, headers, body }: Call): Response {
    const sent = headers["if-match"];
    const wanted = { weak: this.#etag, strong: this.#etag.slice(2), none: undefined }[this.ifMatch];
    if (sent !== wanted) return sent === undefined ? refusal(428, "PreconditionRequired") : refusal(412, "PreconditionFailed");
    if (at(body, "Boot") === undefined) return this.#load(path, at(body, "Image"));
    const system = this.resource(path);
    const boot = objectAt(body, "Boot");
    system["Boot"] = { ...objectAt(system, "Boot"), ...boot };
    this.nextBoot = { ...this.nextBoot, ...boot };
    this.orders.push(Object.values(boot).join(" "));
    return { status: 204 };
  }

  /** As the schema says, a drive that holds an image takes no other. */
  #load(path: string, image: unknown): Response {
    const drive = this.resource(path);
    if (typeof image === "string" && drive["Image"] !== null) return refusal(409, "ResourceInUse");
    this.orders.push(typeof image === "string" ? `insert ${String(drive["Id"])} ${image}` : `eject ${String(drive["Id"])}`);
    if (this.faults.ignoresOrders !== true) Object.assign(drive, { Image: image ?? null, Inserted: typeof image === "string" });
    return { status: 204 };
  }

  #logIn(body: unknown): Response {
    if (at(body, "UserName") !== this.user || at(body, "Password") !== this.password) return refusal(401, "NoValidSession");
    if (this.sessions.size >= (this.faults.sessionsMax ?? 4)) return this.#refusals.noSessions;
    const { id, token } = this.openSession();
    const link = `${sessionsPath}/${id}`;
    return {
      status: 201,
      headers: { "X-Auth-Token": token, Location: link },
      body: { "@odata.id": link, "@odata.type": "#Session.v1_0_0.Session", Id: id, Name: "Session", UserName: this.user },
    };
  }

  #act({ path, body }: Call): Response {
    for (const [owner, resource] of Object.entries(this.#resources)) {
      const action = Object.values(objectAt(resource, "Actions")).find((one) => at(one, "target") === path);
      if (action === undefined) continue;
      if (path.endsWith("Media")) return this.#load(owner, at(body, "Image"));
      const parameter = owner === systemPath ? "ResetType" : "PowerState";
      const value = at(body, parameter);
      const allowed = listAt(action, `${parameter}@Redfish.AllowableValues`);
      if (typeof value !== "string" || Object.keys(objectAt(body)).length > 1) return refusal(400, "ActionParameterUnknown");
      if (allowed.length > 0 && !allowed.includes(value)) return refusal(400, "ActionParameterNotSupported");
      return this.#applyPowerOrder(owner, value);
    }
    return refusal(404, "ResourceMissingAtURI");
  }

  #applyPowerOrder(path: string, value: string): Response {
    const resource = this.resource(path);
    const before = resource["PowerState"];
    const after = /Off|Shutdown/.test(value) ? "Off" : "On";
    if (before === after && value.endsWith(after)) return this.#refusals.alreadySo;
    this.orders.push(value);
    if (this.faults.ignoresOrders === true) return { status: 204 };
    resource["PowerState"] = after;
    this.#stale.set(
      path,
      Array.from({ length: this.faults.lag ?? 0 }, () => before),
    );
    if (path === systemPath && after === "Off") this.offAt = this.now();
    if (path === systemPath && after === "On") this.#start();
    const isUnfed = outletPaths.every((outlet) => this.resource(outlet)["PowerState"] === "Off");
    if (path === systemPath ? !value.endsWith("On") : isUnfed) this.onPowerLoss();
    return { status: 204 };
  }

  #mediaTypeOf(bootTarget: unknown): RegExp | undefined {
    if (bootTarget === this.virtualCd) return /CD|DVD/;
    return bootTarget === "Usb" ? /USBStick/ : undefined;
  }

  /** A drive without an image is passed over, as is the physical one. */
  #start(): void {
    const { BootSourceOverrideEnabled: enabled, BootSourceOverrideTarget: target } = this.nextBoot;
    const type = this.#mediaTypeOf(target);
    const [, drive] =
      Object.entries(this.#resources).find(
        ([path, { Inserted, MediaTypes = "CD" }]) =>
          Inserted === true && !this.unbootable.has(path) && type?.test(String(MediaTypes)),
      ) ?? [];
    const chosen = target === "Pxe" ? target : textAt(drive, "Image");
    this.boots.push((enabled === "Once" ? chosen : undefined) ?? "Hdd");
    this.nextBoot = {};
  }
}
