/** How real BMCs differ from the standard, as profiles of the fake. Each quirk names who has met it; none was recorded from hardware. */
import { at, objectAt } from "../../../bmc/json.ts";
import type { Call, Response } from "../../../bmc/testing/fake-device.ts";
import { refusal, systemPath, type FakeRedfish } from "./fake-redfish.ts";

export interface Quirk {
  readonly does: string;
  readonly source: string;
  readonly apply: (bmc: FakeRedfish) => void;
}

const sushy = (file: string) => `github.com/openstack/sushy, sushy/${file}`;
const ironic = (file: string) => `github.com/openstack/ironic, ironic/drivers/modules/${file}`;
const bmclib = "github.com/bmc-toolbox/bmclib, providers/lenovo/virtual_media.go";

const managerPath = "/redfish/v1/Managers/1";
const settingsPath = `${systemPath}/Settings`;
const mediaPath = `${systemPath}/VirtualMedia`;
const target = "BootSourceOverrideTarget";
const targets = "BootSourceOverrideTarget@Redfish.AllowableValues";
const bootOf = (bmc: FakeRedfish) => bmc.resource(systemPath)["Boot"] as Record<string, unknown>;
const isInsert = ({ path }: Call) => path.endsWith("InsertMedia");
const has = ({ body }: Call, key: string) => at(body, key) !== undefined;

const refuses = (does: string, source: string, filter: (call: Call, bmc: FakeRedfish) => Response | false): Quirk => ({
  does,
  source,
  apply: (bmc) => void bmc.filters.push((call) => filter(call, bmc) || undefined),
});

const identity = (Manufacturer: string, Model: string, manager: object = {}): Quirk => ({
  does: `calls itself ${Manufacturer} ${Model}`,
  source: "DMTF DSP0268, ComputerSystem and Manager",
  apply(bmc) {
    Object.assign(bmc.resource(systemPath), { Manufacturer, Model, Links: { ManagedBy: [{ "@odata.id": managerPath }] } });
    Object.assign(bmc.resource(managerPath), { Id: "1", ManagerType: "BMC", ...manager });
  },
});

const messages = (vendor: string): Quirk => ({
  does: "has messages of its own for busy, no free session, and a power state that is reached",
  source: "fixtures/redfish/README.md",
  apply: (bmc) => void (bmc.vendor = vendor),
});

/** In place of the standard drives. Each is a copy of the CD drive with these changes. */
function setDrives(bmc: FakeRedfish, drives: readonly (readonly [id: string, changes?: object])[]): void {
  const standard = JSON.stringify(bmc.resource(`${mediaPath}/CD1`));
  for (const [id, changes] of drives)
    Object.assign(bmc.resource(`${mediaPath}/${id}`), JSON.parse(standard.replaceAll("CD1", id)), changes);
  bmc.resource(mediaPath)["Members"] = drives.map(([id]) => ({ "@odata.id": `${mediaPath}/${id}` }));
}

const mediaAtManager: Quirk = {
  does: "lists its drives at the manager",
  source: ironic("redfish/boot.py"),
  apply(bmc) {
    bmc.resource(managerPath)["VirtualMedia"] = { "@odata.id": mediaPath };
    delete bmc.resource(systemPath)["VirtualMedia"];
  },
};

const dell = (generation: number, FirmwareVersion: string): readonly Quirk[] => [
  identity("Dell Inc.", "PowerEdge", { Id: "iDRAC.Embedded.1", Model: `${generation}G Monolithic`, FirmwareVersion }),
  messages("iDRAC"),
];

const dellFirstBootDevice: Quirk = {
  does: "takes Cd for the physical drive; the virtual one boots after an imported configuration, when its task has ended",
  source: `${ironic("drac/boot.py")}; ${sushy("oem/dell/resources/manager/manager.py")}`,
  apply(bmc) {
    const action = `${managerPath}/Actions/Oem/EID_674_Manager.ImportSystemConfiguration`;
    const task = "/redfish/v1/TaskService/Tasks/1";
    const wanted =
      '<SystemConfiguration><Component FQDD="iDRAC.Embedded.1"><Attribute Name="ServerBoot.1#BootOnce">Enabled</Attribute>' +
      '<Attribute Name="ServerBoot.1#FirstBootDevice">VCD-DVD</Attribute></Component></SystemConfiguration>';
    let polls = 0;
    let isValid = false;
    bmc.virtualCd = "VCD-DVD";
    bmc.resource(managerPath)["Actions"] = {
      Oem: { "OemManager.v1_0_0#OemManager.ImportSystemConfiguration": { target: action } },
    };
    bmc.filters.push(({ path, body }) => {
      if (path === action) {
        polls = 0;
        isValid = at(body, "ImportBuffer") === wanted;
      }
      if (path !== action && path !== task) return undefined;
      // The task is not there at once (oem/dell/asynchronous.py).
      if (++polls === 2) return refusal(404, "ResourceMissingAtURI");
      if (polls < 5) return { status: 202, headers: { Location: task }, body: { TaskState: "Running", TaskStatus: "OK" } };
      if (isValid) bmc.nextBoot = { BootSourceOverrideEnabled: "Once", [target]: "VCD-DVD" };
      return { status: 200, body: { TaskState: "Completed", TaskStatus: isValid ? "OK" : "Critical" } };
    });
  },
};

const inSettings = (keys: readonly string[], source: string): Quirk => ({
  does: `takes ${keys.join(" and ")} only at the resource that @Redfish.Settings names`,
  source,
  apply(bmc) {
    const boot = bootOf(bmc);
    const moved = Object.entries(boot).filter(([key]) => keys.some((one) => key.startsWith(one)));
    for (const [key] of moved) delete boot[key];
    bmc.resource(settingsPath)["Boot"] = Object.fromEntries(moved);
    bmc.resource(systemPath)["@Redfish.Settings"] = { SettingsObject: { "@odata.id": settingsPath } };
    bmc.filters.push(({ method, path, body }) => {
      const isMisplaced = Object.keys(objectAt(body, "Boot")).some((key) => keys.includes(key) !== (path === settingsPath));
      return method === "PATCH" && isMisplaced ? refusal(400, "PropertyNotWritable") : undefined;
    });
  },
});

const etags = (does: string, ifMatch: FakeRedfish["ifMatch"]): Quirk => ({
  does,
  source: `${sushy("connector.py")}, _etag_handler, which names no vendor`,
  apply: (bmc) => void (bmc.ifMatch = ifMatch),
});

const demands = (parameter: string): Quirk =>
  refuses(
    `inserts no image without ${parameter}`,
    sushy("resources/manager/virtual_media.py"),
    (call) =>
      isInsert(call) && !has(call, parameter) && refusal(400, "ActionParameterMissing", `It requires the parameter ${parameter}`),
  );

export const profiles: Readonly<Record<string, readonly Quirk[]>> = {
  standard: [],
  idrac8: [...dell(13, "2.86.86.86"), mediaAtManager, dellFirstBootDevice],
  "idrac9-5": [...dell(14, "5.10.50.00"), mediaAtManager, dellFirstBootDevice],
  idrac9: dell(16, "7.10.30.00"),
  idrac10: [
    ...dell(17, "1.20.25.00"),
    dellFirstBootDevice,
    inSettings([target], "github.com/openstack/sushy/commit/0865ce5"),
    refuses(
      "refuses On for a minute after a power-off",
      ironic("redfish/power.py"),
      ({ body }, bmc) =>
        at(body, "ResetType") === "On" && bmc.now() - bmc.offAt < 60_000 && refusal(409, "ActionParameterValueConflict"),
    ),
    {
      does: "boots an image only from the drive 1",
      source: ironic("drac/boot.py"),
      apply(bmc) {
        setDrives(bmc, [["2"], ["1"]]);
        bmc.unbootable.add(`${mediaPath}/2`);
      },
    },
  ],
  ilo: [
    identity("HPE", "ProLiant"),
    messages("iLO"),
    mediaAtManager,
    refuses(
      "ejects only with an empty object as the body",
      sushy("resources/manager/virtual_media.py"),
      ({ path, body }) => path.endsWith("EjectMedia") && JSON.stringify(body) !== "{}" && refusal(400, "MalformedJSON"),
    ),
  ],
  xclarity: [
    identity("Lenovo", "ThinkSystem"),
    mediaAtManager,
    {
      does: "has drives without actions and without MediaTypes",
      source: bmclib,
      apply: (bmc) =>
        setDrives(
          bmc,
          ["RDOC1", "EXT1"].map((id) => [id, { Actions: undefined, MediaTypes: undefined }]),
        ),
    },
    refuses(
      "takes only uploads into an RDOC drive",
      bmclib,
      ({ method, path }) => method === "PATCH" && path.includes("RDOC") && refusal(500, "InternalError"),
    ),
    refuses("refuses WriteProtected", bmclib, (call) => has(call, "WriteProtected") && refusal(400, "PropertyNotWritable")),
  ],
  supermicro: [
    identity("Supermicro", "SYS-120U-TNR"),
    mediaAtManager,
    {
      does: "lists Cd and UsbCd, and boots an image only as UsbCd",
      source: sushy("resources/system/system.py"),
      apply(bmc) {
        bootOf(bmc)[targets] = ["None", "Pxe", "Cd", "UsbCd", "Usb", "Hdd"];
        bmc.virtualCd = "UsbCd";
      },
    },
    refuses(
      "refuses Inserted and WriteProtected in an insert",
      sushy("resources/manager/virtual_media.py"),
      (call) =>
        isInsert(call) && (has(call, "Inserted") || has(call, "WriteProtected")) && refusal(400, "ActionParameterUnknown"),
    ),
  ],
  "supermicro-ars": [
    identity("Supermicro", "ARS-111GL-NHR"),
    {
      does: "lists Cd and UsbCd, and boots an image only as Cd",
      source: sushy("resources/system/system.py"),
      apply: (bmc) => void (bootOf(bmc)[targets] = ["None", "Pxe", "Cd", "UsbCd", "Usb", "Hdd"]),
    },
  ],
  openbmc: [
    identity("OpenBMC", "bmcweb"),
    mediaAtManager,
    {
      does: "lists first a drive for the browser's console, which has no InsertMedia",
      source: ironic("redfish/boot.py"),
      apply: (bmc) => setDrives(bmc, [["Slot_0", { Actions: undefined }], ["Slot_1"], ["Slot_2"]]),
    },
    refuses(
      "answers 405 for drives that take no URL",
      ironic("redfish/boot.py"),
      ({ method, path }) => method !== "GET" && /Slot_[01]/.test(path) && refusal(405, "OperationNotAllowed"),
    ),
  ],
  cisco: [
    identity("Cisco Systems Inc", "UCSX"),
    {
      does: "has drives that list only DVD",
      source: ironic("redfish/boot.py"),
      apply: (bmc) =>
        setDrives(
          bmc,
          ["0", "3"].map((id) => [id, { MediaTypes: ["DVD"] }]),
        ),
    },
    refuses(
      "answers 400 for the drives of its own console",
      ironic("redfish/boot.py"),
      (call) => isInsert(call) && call.path.startsWith(`${mediaPath}/0/`) && refusal(400, "ActionNotSupported"),
    ),
  ],
  nokia: [identity("Nokia", "AirFrame"), inSettings([target, "BootSourceOverrideEnabled"], sushy("resources/system/system.py"))],
  "insert-parameters": ["TransferProtocolType", "TransferMethod", "UserName"].map(demands),
  "strong-etag": [etags("shows a weak ETag, and takes it only without W/", "strong")],
  "no-etag": [etags("answers 412 to any If-Match", "none")],
};

/** Before the first request. */
export function applyProfile<Fake extends FakeRedfish>(bmc: Fake, name: string): Fake {
  if (!Object.hasOwn(profiles, name)) throw new Error(`there is no profile ${name}`);
  for (const quirk of profiles[name] ?? []) quirk.apply(bmc);
  return bmc;
}
