/** A command line that asks a guest to shut down. It is for the deadman, a shell script, which cannot speak on a Unix socket itself. */
import { join } from "node:path";
import { embed } from "@aether/core/internal/kernel/programs/embed";
import { installedNode } from "../../../installed-program.ts";

const keys = JSON.stringify({ action_type: "SendCtrlAltDel" });
const requests = {
  qemu: ["qmp", '{"execute":"qmp_capabilities"}\n{"execute":"system_powerdown"}\n'],
  firecracker: [
    "api",
    `PUT /actions HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: ${keys.length}\r\n\r\n${keys}`,
  ],
} as const;

const send = embed(import.meta.url, "./power-button.program.ts");

export function powerButtonCommand(engine: keyof typeof requests, runFolder: string): readonly string[] {
  const [socket, request] = requests[engine];
  return [installedNode(), "-e", send, join(runFolder, socket), request];
}
