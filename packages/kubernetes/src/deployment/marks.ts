/** How an object's things are named and marked in Aether. No uid goes into that, so a moved or restored object finds them again. */
import { hash } from "node:crypto";
import { qualified } from "@aether/core/internal/kernel/tenancy";
import type { Access } from "../aether/access.ts";
import { keyOf, type Ref } from "../kube/objects.ts";

export interface Marks {
  /** Of the workload, or of the claim. */
  readonly name: string;
  /** As an apply gives it. It has the person's name, so two clusters of Kubernetes with credentials of their own never share a workload. */
  readonly owner: string;
  /** The path of the secret that holds the user data. */
  readonly userData: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly person: string;
  readonly isOwner: (stored: string) => boolean;
  /** Whether this is the owner of an object of this name under any credentials. */
  readonly isNamesake: (stored: string) => boolean;
}

/** Of a workload: its object, who has applied it, and digests of the applied spec and of the artifacts' names in it. */
export const labelKeys = {
  object: "kubernetes/object",
  by: "kubernetes/by",
  spec: "kubernetes/spec",
  sources: "kubernetes/sources",
};

export const digestOf = (text: string): string => hash("sha256", text).slice(0, 10);

export function marksOf(ref: Ref, { name: person, tenant }: Pick<Access, "name" | "tenant">): Marks {
  // Workloads' names have 40 characters, and all tenants share them.
  const digest = digestOf(`${tenant ?? ""}/${keyOf(ref)}`);
  const stem = ref.name.replaceAll(".", "-").replace(/^\d/, "vm-$&").slice(0, 29).replace(/-+$/, "");
  const name = `${stem}-${digest}`;
  // The members recognise a deletion by this form of the owner (core/src/sources/data-guard/own-words.ts).
  const owner = `kubernetes/${digest}/${person.replace(/@.*/, "").slice(0, 41)}`;
  return {
    name,
    owner,
    userData: `kubernetes/${name}/user-data`,
    labels: { [labelKeys.object]: keyOf(ref).slice(0, 128), [labelKeys.by]: person },
    person,
    isOwner: (stored) => stored === qualified(owner, tenant),
    isNamesake: (stored) => stored.startsWith(`kubernetes/${digest}/`),
  };
}
