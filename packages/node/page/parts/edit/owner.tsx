/** Says that an object belongs to a git source, or to another owner's files. */
import { apiPaths } from "@aether/core/internal/api/client-paths";
import type { OwnedObject } from "@aether/core/internal/sources/ownership/routes";
import { useWorld } from "../../data/use-read.ts";
import { Callout, Status, ThingLink } from "../basics.tsx";

/** `object` is KIND/NAME. */
export function useOwner(object: string | null): OwnedObject | null {
  const [kind = "", name = ""] = object?.split("/") ?? [];
  return useWorld<{ owned: OwnedObject | null }>(object && apiPaths.owners.get(kind, name), ["ownership"]).value?.owned ?? null;
}

function OwnerName({ of: { owner } }: { readonly of: OwnedObject }) {
  const source = /^git:([^@]+)/.exec(owner)?.[1];
  return source === undefined ? (
    <>the files of {owner}</>
  ) : (
    <ThingLink thing={`git-source/${source}`}>git source {source}</ThingLink>
  );
}

export const OwnerBadge = ({ of }: { readonly of: OwnedObject }) => (
  <Status of="" tone={of.drift === null ? "idle" : "warn"}>
    <span>
      {of.drift === null ? "From " : "Differs from "} <OwnerName of={of} />
    </span>
  </Status>
);

export function OwnerNote({ of }: { readonly of: OwnedObject }) {
  const way = of.owner.startsWith("git:") ? "The plan shows the patch to commit." : "Change it there.";
  const rule = of.onDrift === "refuse" ? way : `A change here is recorded as drift, and the next apply undoes it. ${way}`;
  return <Callout tone="idle" text={["It belongs to ", <OwnerName of={of} />, `. ${rule}`]} />;
}
