/** The words for what Aether creates at a vendor beside machines. */
import type { CloudResource, ResourceKind } from "@aether/cloud/internal/contract/infrastructure";
import type { CreatedResources } from "@aether/core/internal/config/created-resources";
import { printable } from "../../base/terminal/printable.ts";

export const kindText = (kind: ResourceKind): string => kind.replace("-", " ");

/** Its key in the stored configuration's section `created`. */
export const createdKeyOf = (kind: ResourceKind) => kind.replace("-", "_") as keyof CreatedResources;

export const resourceText = ({ kind, name, address }: Pick<CloudResource, "kind" | "name" | "address">): string =>
  printable(`${kindText(kind)} ${name}${address === undefined ? "" : ` (${address})`}`);
