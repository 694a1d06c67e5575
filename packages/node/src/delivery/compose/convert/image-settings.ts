/** The image's own settings count where the file says nothing. Its volumes are in image-volumes.ts. */
import type { ImageSettings } from "@aether/core/internal/workloads/spec/image-settings";
import { processorOfPlatform, runsOneOf } from "@aether/core/internal/workloads/spec/processors";
import { child, scalarText, textsOf, type Node } from "../read/tree.ts";
import type { Conversion, ServiceImage, Table, Take } from "./conversion.ts";
import { serviceName } from "./names.ts";

export const keyOf = ({ project }: Conversion, service: Node): string =>
  [...project.services].find(([, other]) => other === service)?.[0] ?? "";

/** Undefined before the images are read. */
export const imageOf = (c: Conversion, service: Node): ServiceImage | undefined =>
  c.images?.get(serviceName(c.project, keyOf(c, service)));

export const settingsOf = (c: Conversion, service: Node): ImageSettings | undefined => imageOf(c, service)?.settings;

/** A worker often has the image of a web server, with another command. Flags only go to the image's own program. */
export const runsOwnProgram = (service: Node): boolean =>
  child(service, "entrypoint") !== undefined || /^[^-]/.test(textsOf(child(service, "command"))[0] ?? "");

/** An image for both usual processors needs no key, and one that is built without a `platform` is built for the nodes. */
export function convertProcessors(c: Conversion, take: Take, service: Node, isBuilt: boolean): Table {
  const platform = take("platform");
  const written = processorOfPlatform(scalarText(platform) ?? "");
  const offered = isBuilt ? [] : (settingsOf(c, service)?.processors ?? []);
  if (platform === undefined || written === undefined) {
    const runsAnywhere = offered.length === 0 || (offered.includes("amd64") && offered.includes("arm64"));
    return runsAnywhere ? {} : { processors: offered };
  }
  if (offered.length > 0 && !runsOneOf(written, offered))
    c.note("refused", platform.place, `its image is for ${offered.join(" and ")}, and not for ${written}`, "remove platform");
  return { processors: [written] };
}

/** One note for each cause. */
export function noteUnreadImages(c: Conversion): void {
  const { place } = child(c.project.root, "services") ?? c.project.root;
  const unread = [...(c.images ?? [])].filter(([, { fault }]) => fault !== undefined);
  for (const [fault, services] of Map.groupBy(unread, ([, image]) => image.fault))
    c.note(
      "changed",
      place,
      `${services.map(([name]) => name).join(", ")}: the image's EXPOSE, VOLUME, STOPSIGNAL and HEALTHCHECK are not read: ${fault}`,
      "if it needs them, write expose, volumes, stop_signal and healthcheck",
    );
}
