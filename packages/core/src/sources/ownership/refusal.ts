/** What somebody is told who changes an object that has an owner. */
import { reject, type Rejection } from "../../kernel/command.ts";
import type { OwnershipRow } from "./state.ts";

export const ownedRefusal = (id: string, { owner }: OwnershipRow): Rejection =>
  reject("conflict", `${id.replace("/", " ")} belongs to the owner ${owner}`, howToChange(id, owner));

function howToChange(id: string, owner: string): string {
  if (owner.startsWith("git:"))
    return `change it by a commit; or first: aether git suspend ${owner.replace(/^git:|@.*/g, "")} --reason TEXT`;
  const what = owner.startsWith("kubernetes/")
    ? "its object in Kubernetes (kubectl get avd -A -o wide)"
    : "it in that owner's files";
  return `change ${what}; or first: aether fleet owner remove ${id}`;
}
