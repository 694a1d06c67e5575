import type { CommandSpec } from "../../base/terminal/command.ts";
import { tableAndJson, text, timeout } from "../../base/terminal/flags.ts";

export const importDataCommand: CommandSpec = {
  path: ["import", "data"],
  summary: "Copy a Compose project's data from a Docker host",
  about:
    "Deploy the Compose file first. It stops the application, fills each volume from\n" +
    "what the same service mounts on the Docker host, and starts it again. Owners and\n" +
    "modes are kept. See docs/guides/delivery/compose-move.md.",
  examples: [
    { line: "aether import data shop --dry-run", about: "what it would copy from this computer" },
    { line: "aether import data shop --docker-host ssh://root@old --switch-over --replace", about: "" },
  ],
  args: [{ name: "application", about: "the deployed project", completion: "app" }],
  flags: [
    text("docker-host", "HOST", "such as ssh://USER@HOST (default: as for docker)"),
    text("project", "NAME", "its name there (default: the application's)"),
    { ...text("volume", "NAME", "only this volume"), many: true },
    { name: "replace", kind: "switch", about: "delete what the volumes hold" },
    { name: "switch-over", kind: "switch", about: "copy while the project runs, and stop it there for the last changes" },
    { name: "while-running", kind: "switch", about: "copy once, and stop nothing; a database may be damaged" },
    { name: "dry-run", kind: "switch", about: "show what would be copied; change nothing" },
    timeout("how long to wait for the services to stop (default 5m)"),
  ],
  outputs: tableAndJson,
  load: () => import("./import-data.ts"),
};
