import type { CommandSpec } from "../../base/terminal/command.ts";
import { tableAndJson } from "../../base/terminal/flags.ts";

export const importCommand: CommandSpec = {
  path: ["workload", "import"],
  summary: "Convert a machine of VMware, VirtualBox, Proxmox or libvirt",
  about:
    "It writes a workload file and qcow2 disks, and names what it could not carry\n" +
    "over. It needs qemu-img and no cluster. Then run that file.\n" +
    "See docs/guides/workloads/import.md.",
  examples: [
    { line: "aether workload import shop.ova", about: "writes shop.toml and its disks" },
    { line: "aether workload import 100.conf --to shop", about: "Proxmox, into a folder" },
    { line: "aether workload import shop.xml", about: "from virsh dumpxml shop" },
    { line: "aether workload import disk.vmdk --name shop", about: "a disk alone" },
  ],
  args: [{ name: "file", about: "an .ova, an .ovf, Proxmox's .conf, libvirt's .xml, or a disk", completion: "file" }],
  flags: [
    { name: "name", kind: "text", placeholder: "NAME", about: "instead of the machine's own name" },
    { name: "to", kind: "text", placeholder: "FOLDER", about: "where to write (the current folder)", completion: "file" },
    { name: "dry-run", kind: "switch", about: "show the workload file; write nothing" },
  ],
  outputs: tableAndJson,
  load: () => import("./import.ts"),
};
