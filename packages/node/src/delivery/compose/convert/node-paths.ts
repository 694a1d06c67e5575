/** An absolute path outside the project means a path of the node. Nothing is uploaded, and the path need not exist on this computer. */
import { posix } from "node:path";
import { child, textAt, type Node } from "../read/tree.ts";
import { looksLikeFile, type Bind } from "./bound-paths.ts";
import type { Conversion } from "./conversion.ts";
import type { Shown } from "./files.ts";
import { isEngineSocket } from "./host-access.ts";

/** These are files on every node, also where the computer that converts has none. */
const knownFile = /^\/etc\/(?:os-release|passwd|group|hosts|hostname|machine-id|resolv\.conf)$/;
/** The engine gives these to every container. */
const usualDevice = /^\/dev\/(?:null|zero|full|u?random)$/;

export function bindNodePath(
  c: Conversion,
  shown: Shown,
  bind: Pick<Bind, "entry" | "source" | "path" | "isReadOnly">,
  service: Node,
): undefined {
  const { source, path, isReadOnly } = bind;
  const { place } = bind.entry;
  // It becomes `engine_socket`.
  if (isEngineSocket(source)) return;
  if (/^\/etc\/(?:localtime|timezone)$/.test(source)) return noteTimeZone(c, service);
  // Since Linux 5.6, /dev/random no longer blocks, which was the reason to bind /dev/urandom over it.
  if (usualDevice.test(source) && (path === source || (source === "/dev/urandom" && path === "/dev/random"))) return;
  const asFolder = `bind its folder ${posix.dirname(source)} at another path; or, if it is the same on all nodes, copy it into the project`;
  if (knownFile.test(source) || usualDevice.test(source) || c.computer.inspect(source)?.isFolder === false) {
    const remedy = source.startsWith("/dev/") ? "name it in devices; to hide a file, bind an empty one of the project" : asFolder;
    return c.note("refused", place, `${source} is a file, and only folders of a node can be mounted`, remedy);
  }
  shown.mounts.push({ source, path, read_only: isReadOnly || undefined });
  if (looksLikeFile(source))
    return c.note("changed", place, `${source} looks like a file, and only a folder of a node can be mounted`, asFolder);
}

/** `TZ` wins over these files. A service that binds both gets one warning. */
function noteTimeZone(c: Conversion, service: Node): undefined {
  if (textAt(child(service, "environment"), "TZ")) return;
  const { place } = child(service, "volumes") ?? service;
  c.note("changed", place, `${service.place.key} has its image's time zone, and not the node's`, "set TZ in environment");
}
