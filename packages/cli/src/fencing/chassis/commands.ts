/** `aether machine chassis …`, as data. */
import type { CommandSpec } from "../../base/terminal/command.ts";
import { allOutputs, detach, tableAndJson, text, timeout } from "../../base/terminal/flags.ts";

const name = { name: "name", about: "the chassis, as the nodes' label chassis names it" };
const following = [detach, timeout("how long to wait for the leader's check (default 10m)")];
const vlan = {
  args: [name, { name: "vlans", about: "numbers, ranges, or tenants that have a VLAN", many: true }],
  flags: [{ ...text("slots", "LIST", "such as 3 or 1-4,7"), required: true }, ...following],
  outputs: tableAndJson,
};

export const chassisCommands: readonly CommandSpec[] = [
  {
    path: ["machine", "chassis", "set"],
    summary: "Declare or change a chassis, and check it",
    about:
      "What no flag names stays as it is. A new chassis needs --vendor, --url and --user. The drivers are untried on hardware.",
    examples: [
      { line: "aether machine chassis set c1 --vendor hpe --url https://ov.example --user aether", about: "" },
      { line: "aether machine chassis set c1", about: "check it now" },
    ],
    args: [name],
    flags: [
      {
        ...text("vendor", "NAME", "hpe (OneView), dell (OME-M) or lenovo (XClarity Administrator)"),
        completion: ["hpe", "dell", "lenovo"],
      },
      text("url", "URL", "of the vendor's manager"),
      text("user", "NAME", "an account there"),
      text("password", "REFERENCE", "default '${secrets:chassis/password}'"),
      text("fingerprint", "SHA256", "pin the manager's certificate; or none"),
      { ...text("ca", "FILE", "the authority of its certificate; or none"), completion: "file" },
      text("enclosure", "NAME", "its name or serial number there (default: the same name)"),
      text("ports", "A,B", "each server's ports for tenants' VLANs; or none"),
      ...following,
    ],
    outputs: tableAndJson,
    load: async () => ({ run: (await import("./change.ts")).set }),
  },
  {
    path: ["machine", "chassis", "list"],
    summary: "Show all chassis",
    examples: [{ line: "aether machine chassis list", about: "" }],
    args: [],
    flags: [],
    outputs: allOutputs,
    load: async () => ({ run: (await import("./show.ts")).list }),
  },
  {
    path: ["machine", "chassis", "show"],
    summary: "Show the slots as the last check found them",
    examples: [{ line: "aether machine chassis show c1", about: "" }],
    args: [name],
    flags: [],
    outputs: tableAndJson,
    load: async () => ({ run: (await import("./show.ts")).show }),
  },
  {
    path: ["machine", "chassis", "remove"],
    summary: "Forget a chassis; the hardware stays as it is",
    examples: [{ line: "aether machine chassis remove c1", about: "" }],
    args: [name],
    flags: [{ name: "force", kind: "switch", about: "although it has Aether's VLANs, or fences a node" }],
    outputs: tableAndJson,
    load: async () => ({ run: (await import("./change.ts")).remove }),
  },
  {
    ...vlan,
    path: ["machine", "chassis", "vlan", "add"],
    summary: "Let slots carry VLANs, beside those that they have",
    examples: [{ line: "aether machine chassis vlan add c1 20 shop --slots 1-4", about: "VLAN 20 and that of a tenant" }],
    load: async () => ({ run: (await import("./change.ts")).changeVlans("add") }),
  },
  {
    ...vlan,
    path: ["machine", "chassis", "vlan", "remove"],
    summary: "Remove VLANs that Aether has added to slots",
    examples: [{ line: "aether machine chassis vlan remove c1 20 --slots 3", about: "" }],
    load: async () => ({ run: (await import("./change.ts")).changeVlans("remove") }),
  },
];
