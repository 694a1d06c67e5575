/** `aether workload image list`. */
import { shortDigest } from "@aether/core/internal/workloads/artifact/names";
import type { ImageInUse } from "@aether/core/internal/workloads/secret/image-routes";
import { withImageTag } from "@aether/core/internal/workloads/spec/image-tag";
import type { Api } from "../../base/context/api.ts";
import { allItems, listRoute } from "../../base/context/list-items.ts";
import { ownTenant } from "../../base/pki/person.ts";
import type { Run } from "../../base/terminal/command.ts";
import { counted } from "../../base/terminal/counted.ts";
import { exit, Failure } from "../../base/terminal/failure.ts";
import { printResult } from "../../base/terminal/result.ts";
import type { Shell } from "../../base/terminal/shell.ts";
import { renderTable, type Column } from "../../base/terminal/table.ts";
import { pinWorkloadImage } from "../registry/pin-image.ts";
import { warn } from "./warnings.ts";
import { withWorkloads } from "./with-workloads.ts";

type Image = ImageInUse & { readonly movedTo?: string };

const imagesRoute = listRoute("images", "inUse", "images", ({ workload }) => workload);
const nameOf = ({ reference, tag }: Image): string => withImageTag(reference, tag ?? undefined).replace(/@.*/, "");
const digestOf = (reference: string): string => reference.replace(/.*@/, "");

const columns: readonly Column<Image>[] = [
  { title: "NAME", cell: ({ fullName }) => fullName },
  { title: "WORKLOAD", cell: ({ workload }) => workload, wide: true },
  { title: "IMAGE", cell: nameOf },
  { title: "DIGEST", cell: ({ reference }) => shortDigest(digestOf(reference)) },
];
const movedColumn: Column<Image> = { title: "MOVED TO", cell: ({ movedTo = "" }) => shortDigest(movedTo) };

export const run: Run = (call, shell) =>
  withWorkloads(call, shell, async ({ api, context }) => {
    // A tenant chooses its registries, so an operator's computer asks those only on request.
    const tenant = call.text("tenant") ?? (await ownTenant(context));
    const { index, items } = await allItems(api, imagesRoute);
    const own = items.filter((image) => image.tenant === (tenant ?? null));
    const onlyMoved = call.switched("moved");
    const { images, faults } = onlyMoved ? await findMoved(own, tenant, api, shell) : { images: own, faults: [] };
    const table = renderTable(onlyMoved ? [...columns, movedColumn] : columns, images, call.output === "wide", shell.columns);
    const none = onlyMoved ? "no tag is known to have moved" : "no workload has an image from a registry";
    printResult(call, shell, { index, images, faults }, images.length === 0 ? none : table.trimEnd());
    if (faults.length === 0) return exit.done;
    throw new Failure(exit.failed, `${counted(faults.length, "tag")} could not be checked`, "see the warnings above");
  });

async function findMoved(all: readonly Image[], tenant: string | undefined, api: Api, shell: Shell) {
  const tagged = all.filter(({ tag }) => tag !== null);
  if (tagged.length < all.length)
    shell.err(`note: the cluster knows no tag for ${counted(all.length - tagged.length, "image")}\n`);
  const images: Image[] = [];
  const faults: string[] = [];
  for (const [name, users] of Map.groupBy(tagged, nameOf)) {
    if (shell.errIsTerminal) shell.err(`asking for ${name}\n`);
    try {
      const movedTo = digestOf(await pinWorkloadImage(name, tenant, api, shell));
      images.push(...users.flatMap((image) => (digestOf(image.reference) === movedTo ? [] : { ...image, movedTo })));
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      faults.push(...warn(shell, [`${error.message}; ${error.hint}`]));
    }
  }
  return { images, faults };
}
