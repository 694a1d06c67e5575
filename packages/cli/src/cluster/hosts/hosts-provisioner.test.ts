import { expect, it } from "vitest";
import { fault } from "@aether/cloud/internal/hosts/failure";
import type { HostInstances } from "@aether/cloud/internal/hosts/instances";
import type { Bootstrap } from "../provision/steps.ts";
import { rollBack } from "./hosts-provisioner.ts";

it.each([
  { formed: false, earlier: ["a"], silent: "", left: "a" },
  { formed: false, earlier: [], silent: "c", left: "c" },
  { formed: true, earlier: [], silent: "", left: "" },
  { formed: true, earlier: ["a"], silent: "", left: "abc" },
  { formed: true, earlier: [], silent: "c", left: "abc" },
])("a rollback removes all of a formed cluster or nothing: %j", async ({ formed, earlier, silent, left }) => {
  const installed = new Set(["a", "b", "c"]);
  const reach = async (host: string): Promise<void> => {
    if (host === silent) throw fault({ _tag: "Invalid", op: "log in", message: "no login" });
  };
  const hosts = {
    records: async () => [...installed].map((id) => ({ id, host: id, labels: {} })),
    hostNamed: (name: string) => name,
    claimOn: reach,
    delete: (id: string) => reach(id).then(() => installed.delete(id)),
  };
  const journal = { formed };
  const steps = {
    journal,
    warn: () => undefined,
    write: (change: (now: object) => object) => Object.assign(journal, change(journal)),
  };
  await rollBack({ steps } as unknown as Bootstrap, hosts as unknown as HostInstances, earlier);
  expect([[...installed].join(""), journal.formed]).toEqual([left, formed && left !== ""]);
});
