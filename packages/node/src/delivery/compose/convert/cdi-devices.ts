/** The three ways in which Compose asks for a GPU, as CDI names: `devices`, `gpus` and `deploy.resources.reservations.devices`. */
import { isCdiName } from "../read/long-form.ts";
import { isTable, itemsOf, scalarText, textAt, textsOf, type Node } from "../read/tree.ts";
import { unlessEmpty, type Conversion, type Table, type Take } from "./conversion.ts";

const kindOfDriver = new Map(Object.entries({ nvidia: "nvidia.com/gpu", amd: "amd.com/gpu" }));
const countMax = 16;
const byName = "write its CDI name in devices, such as nvidia.com/gpu=all";

export function convertCdiDevices(c: Conversion, take: Take): Table {
  const resources = c.open(c.open(take("deploy"), "deploy")("resources"), "resources");
  const requests = [...itemsOf(take("gpus")), ...itemsOf(c.open(resources("reservations"), "reservations")("devices"))];
  const names = [
    ...itemsOf(take("devices"))
      .flatMap((entry) => textAt(entry, "source") ?? [])
      .filter(isCdiName),
    ...requests.flatMap((request) => readRequest(c, request)),
  ];
  return { cdi_devices: unlessEmpty([...new Set(names)]) };
}

/** As under Docker, a request without a driver is for NVIDIA's, and a count takes the first cards. */
function readRequest(c: Conversion, request: Node): readonly string[] {
  const refuse = (remedy: string) =>
    c.note("refused", request.place, `${request.place.key} cannot be carried over`, remedy) ?? [];
  if (!isTable(request)) return scalarText(request) === "all" ? ["nvidia.com/gpu=all"] : refuse(byName);
  const field = c.open(request, "device");
  const driver = scalarText(field("driver")) || "nvidia";
  const ids = textsOf(field("device_ids"));
  const count = scalarText(field("count")) ?? "all";
  // A CDI file gives all of the driver's libraries, whichever capabilities are asked for.
  const isTpu = textsOf(field("capabilities")).includes("tpu");
  if (driver === "cdi" && ids.length > 0) return ids;
  const kind = kindOfDriver.get(driver);
  if (kind === undefined || isTpu) return refuse(byName);
  if (ids.length > 0) return ids.flatMap((id) => id.split(",")).map((id) => `${kind}=${id}`);
  if (count === "all" || count === "-1") return [`${kind}=all`];
  if (!/^\d+$/.test(count) || Number(count) > countMax) return refuse(`write all, or a count up to ${countMax}`);
  return Array.from({ length: Number(count) }, (_, index) => `${kind}=${index}`);
}
