/** The lab machines' BMC: the part of Redfish (DMTF DSP0266, and the schema ComputerSystem) that switches power and chooses the next boot. */
import { hash, timingSafeEqual } from "node:crypto";
import type { IncomingMessage, RequestListener } from "node:http";
import { at } from "@aether/node/internal/fencing/bmc/json";
import { bmcUser } from "./lab-file.ts";
import type { Machine } from "./machine.ts";
import { productName } from "./qemu-command.ts";

export type Managed = Pick<
  Machine,
  "box" | "ports" | "isOn" | "poweredOn" | "fault" | "bootsFromMedium" | "on" | "cut" | "setLink"
>;
export type SystemResource = ReturnType<typeof describeSystem>;
type Answer = readonly [status: number, body?: object];

export const systemsLink = "/redfish/v1/Systems";
export const resetAction = "Actions/ComputerSystem.Reset";
const bodyBytesMax = 16_384;
/** Both boot targets mean the generic image. The BMC reports either as Cd. */
const media: readonly unknown[] = ["Cd", "Usb"];

const resets = new Map<unknown, (machine: Managed) => Promise<void> | void>([
  ["On", (machine) => machine.on()],
  ["ForceOff", (machine) => machine.cut()],
  ["ForceRestart", (machine) => (machine.isOn ? machine.cut(true) : machine.on())],
]);

/** One listener serves all machines. Only the two root documents need no password. Digests are compared, because they have equal lengths. */
export function bmcListener(password: string, machines: () => Promise<readonly Managed[]>): RequestListener {
  const digest = (text: string) => hash("sha256", text, "buffer");
  const login = digest(`Basic ${Buffer.from(`${bmcUser}:${password}`).toString("base64")}`);
  async function answer(request: IncomingMessage): Promise<Answer> {
    const path = (request.url ?? "").replace(/\/?(?:\?.*)?$/, "");
    if (path === "/redfish") return [200, { v1: "/redfish/v1/" }];
    if (path === "/redfish/v1") return [200, { ...link("/redfish/v1/"), RedfishVersion: "1.6.0", Systems: link(systemsLink) }];
    if (!timingSafeEqual(login, digest(request.headers.authorization ?? "")))
      return refusal(401, "the user or the password is wrong");
    return route(await machines(), request.method ?? "", path, await readBody(request));
  }
  return (request, response) =>
    void answer(request)
      .catch((error: Error) => refusal(400, error.message))
      .then(([status, body]) => {
        const challenge = status === 401 ? { "WWW-Authenticate": 'Basic realm="lab"' } : {};
        response.writeHead(status, { "Content-Type": "application/json", "OData-Version": "4.0", ...challenge });
        response.end(body && JSON.stringify(body));
      });
}

async function route(machines: readonly Managed[], method: string, path: string, body: unknown): Promise<Answer> {
  const members = machines.map(({ box }) => link(`${systemsLink}/${box.name}`));
  if (method === "GET" && path === systemsLink)
    return [200, { ...link(path), Members: members, "Members@odata.count": members.length }];
  const [name, ...below] = path.startsWith(`${systemsLink}/`) ? path.slice(systemsLink.length + 1).split("/") : [];
  const machine = machines.find(({ box }) => box.name === name);
  if (machine === undefined) return refusal(404, "there is no such resource");
  switch (`${method} ${below.join("/")}`) {
    case "GET ":
      return [200, describeSystem(machine)];
    case "PATCH ":
      return overrideBoot(machine, at(body, "Boot"));
    case `POST ${resetAction}`: {
      const reset = resets.get(at(body, "ResetType"));
      if (reset === undefined) return refusal(400, `ResetType must be one of ${[...resets.keys()].join(", ")}`);
      await reset(machine);
      return [204];
    }
    // Not part of Redfish: plugs or pulls the cable of a card, counted from 1.
    case "POST Actions/Oem/Aether.SetLink": {
      const nic = machine.ports.findIndex((_, index) => index + 1 === at(body, "Card"));
      const isUp = at(body, "Up");
      if (nic === -1 || typeof isUp !== "boolean") return refusal(400, "Card must be a card's number, and Up true or false");
      machine.setLink(nic, isUp);
      return [204];
    }
    default:
      return refusal(below.length === 0 ? 405 : 404, "there is no such operation");
  }
}

function overrideBoot(machine: Managed, boot: unknown): Answer {
  const target = at(boot, "BootSourceOverrideTarget");
  const enabled = at(boot, "BootSourceOverrideEnabled") ?? "Once";
  const isCleared = enabled === "Disabled" || target === "None";
  if (!isCleared && (!media.includes(target) || enabled !== "Once")) return refusal(400, "a boot override is Cd or Usb, Once");
  machine.bootsFromMedium = !isCleared;
  return [204];
}

function describeSystem({ box, ports, isOn, poweredOn, fault, bootsFromMedium }: Managed) {
  const own = `${systemsLink}/${box.name}`;
  return {
    ...link(own),
    "@odata.type": "#ComputerSystem.v1_5_0.ComputerSystem",
    Id: box.name,
    Name: box.name,
    Manufacturer: "Aether",
    Model: productName,
    SerialNumber: box.serial,
    UUID: box.uuid,
    PowerState: isOn ? "On" : "Off",
    Boot: {
      BootSourceOverrideEnabled: bootsFromMedium ? "Once" : "Disabled",
      BootSourceOverrideTarget: bootsFromMedium ? "Cd" : "None",
      "BootSourceOverrideTarget@Redfish.AllowableValues": ["None", ...media],
    },
    Actions: {
      "#ComputerSystem.Reset": { target: `${own}/${resetAction}`, "ResetType@Redfish.AllowableValues": [...resets.keys()] },
    },
    Oem: { Aether: { poweredOn, fault, ports } },
  };
}

const link = (path: string) => ({ "@odata.id": path });
const refusal = (status: number, message: string): Answer => [status, { error: { code: "Base.1.0.GeneralError", message } }];

async function readBody(request: IncomingMessage): Promise<unknown> {
  let text = "";
  for await (const chunk of request) {
    text += (chunk as Buffer).toString();
    if (text.length > bodyBytesMax) throw new Error("the request is too large");
  }
  return text === "" ? undefined : JSON.parse(text);
}
