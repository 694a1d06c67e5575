/** `aether-kubernetes csi` (docs/guides/kubernetes/csi.md). */
import { once } from "node:events";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import manifest from "../../../cli/package.json" with { type: "json" };
import { log } from "../base/log.ts";
import { KubeClient } from "../kube/client.ts";
import { loadKubeConfig } from "../kube/config.ts";
import { followAccess } from "./controller/credentials.ts";
import { controllerService } from "./controller/service.ts";
import { readChassis, withLabelledNode } from "./node/machine.ts";
import { nodeService } from "./node/service.ts";
import { CsiError } from "./protocol/messages.ts";
import { driverName } from "./protocol/names.ts";
import { serve, type Service } from "./protocol/server.ts";

const help = `usage: aether-kubernetes csi --socket PATH [--access FILE] [--node] [FLAGS]

The CSI driver ${driverName}. One process can serve both parts.

  --socket PATH      the Unix socket to serve, also as unix:///PATH
  --access FILE      serve the controller, with this file of \`aether operator add\`
  --secret NAME      the Secret of that file, in which a renewed certificate is kept
  --node             serve the node plugin. It needs root, in a virtual machine of Aether
  --node-name NAME   its Node, whose topology label it keeps
  --register FOLDER  register with the kubelet in this folder. The kubelet must see --socket at the same path
  --kubeconfig FILE  default: the pod's service account

examples:
  aether-kubernetes csi --socket /csi/csi.sock --access /credentials/access.pem
  aether-kubernetes csi --socket /run/csi.sock --node
`;

const noMachine = "this computer is no virtual machine of Aether, so no disk can be plugged into it; if it is one, restart it";

const text = { type: "string" } as const;
const options = {
  socket: text,
  access: text,
  secret: text,
  node: { type: "boolean" },
  "node-name": text,
  register: text,
  kubeconfig: text,
  help: { type: "boolean", short: "h" },
} as const;

/** CONTROLLER_SERVICE, VOLUME_ACCESSIBILITY_CONSTRAINTS and ONLINE. Both parts must name the same. */
const identityService: Service = {
  GetPluginInfo: () => ({ name: driverName, vendorVersion: manifest.version }),
  GetPluginCapabilities: () => ({
    capabilities: [{ service: { type: 1 } }, { service: { type: 2 } }, { volumeExpansion: { type: 1 } }],
  }),
  // A restart would not bring Aether back, so it is not asked.
  Probe: () => ({ ready: { value: true } }),
};

export async function main(words: readonly string[], stop: AbortSignal): Promise<number> {
  const { values: flags } = parseArgs({ args: [...words], options });
  if (flags.help === true) {
    process.stdout.write(help);
    return 0;
  }
  if (flags.socket === undefined || (flags.access === undefined && flags.node !== true)) {
    process.stderr.write("error: give --socket, and --access or --node\nhint: see aether-kubernetes csi --help\n");
    return 2;
  }
  const connectKube = () => new KubeClient(loadKubeConfig(flags.kubeconfig), driverName);
  const socket = resolve(flags.socket.replace(/^unix:(?:\/\/)?/, ""));
  const name = flags["node-name"];
  const services: Record<string, Service> = { "csi.v1.Identity": identityService };
  const secret = flags.secret === undefined ? undefined : { kube: connectKube(), name: flags.secret };
  if (flags.access !== undefined) services["csi.v1.Controller"] = controllerService(await followAccess(flags.access, secret));
  const machine = flags.node === true ? await readChassis() : undefined;
  const own = machine === undefined || name === undefined ? undefined : { kube: connectKube(), name };
  if (flags.node === true)
    services["csi.v1.Node"] = nodeService(async () => {
      if (machine === undefined) throw new CsiError("FAILED_PRECONDITION", noMachine);
      return own === undefined ? machine : withLabelledNode(machine, own.kube, own.name);
    });
  // A DaemonSet also runs on the cluster's other computers. It must not look broken there, and does not register.
  if (flags.node === true && machine === undefined) log("warn", "no-machine-of-aether", { hint: noMachine });
  const servers = [await serve(socket, services)];
  if (machine !== undefined && flags.register !== undefined) servers.push(await register(flags.register, socket));
  log("info", "serving", { socket, services: Object.keys(services), ...machine });
  if (!stop.aborted) await once(stop, "abort");
  for (const close of servers.toReversed()) await close();
  return 0;
}

/** The kubelet watches the folder for sockets, also after its own restart, and repeats a registration that has failed. */
const register = (folder: string, endpoint: string) =>
  serve(join(resolve(folder), `${driverName}-reg.sock`), {
    "pluginregistration.Registration": {
      GetInfo: () => ({ type: "CSIPlugin", name: driverName, endpoint, supportedVersions: ["1.0.0"] }),
      NotifyRegistrationStatus: ({ pluginRegistered, error }: { pluginRegistered: boolean; error: string }) => {
        log(pluginRegistered ? "info" : "error", pluginRegistered ? "registered" : "not-registered", error ? { error } : {});
        return {};
      },
    },
  });
