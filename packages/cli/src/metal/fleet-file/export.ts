/** `aether export` without an object: pools and the objects for machines, as one fleet file. */
import { stringify } from "smol-toml";
import { configurationInForce } from "@aether/core/internal/cluster/cluster/configure";
import { fleetJsonSchema } from "@aether/core/internal/metal/fleet-file/reference";
import { exportFleet, exportFormats } from "@aether/core/internal/metal/fleet-file/write";
import { clientOf, type Api } from "../../base/context/api.ts";
import { withConnection } from "../../base/context/connection.ts";
import type { Run } from "../../base/terminal/command.ts";
import { exit, usage } from "../../base/terminal/failure.ts";

export async function readClusterFileText(api: Api) {
  const configuration = configurationInForce(await clientOf(api).cluster.get());
  const head = "# Comments, and secrets that stood in the file itself, are not in the log.\n";
  return { configuration, text: `${head}${stringify(configuration).trimEnd()}\n` };
}

export const run: Run = async (call, shell) => {
  const asked = call.text("format")?.toLowerCase() ?? (call.output === "json" || call.switched("schema") ? "json" : "toml");
  const format = exportFormats.find((each) => each === asked);
  if (format === undefined) throw usage(`--format takes ${exportFormats.join(", ")}`, "for example: aether export --format nix");
  if (format !== "json" && (call.output === "json" || call.switched("schema")))
    throw usage("-o json and --schema print JSON", "leave --format out");
  if (call.switched("schema")) shell.out(`${JSON.stringify(fleetJsonSchema(), null, 2)}\n`);
  else {
    const { objects } = await withConnection(call, shell, ({ api }) => clientOf(api).declarations.all());
    shell.out(exportFleet(objects, format));
  }
  return exit.done;
};
