/** What the deployments of a Compose project do to its secrets. */
import { secrets } from "@aether/core/internal/workloads/secret/state";
import { sealedSample } from "@aether/core/internal/workloads/secret/testing/samples";
import { expect, it } from "vitest";
import { SecretMarket } from "./testing/secret-market.ts";

/** A value is one letter. */
function open() {
  const m = new SecretMarket("a");
  const offer = (letter: string, dryRun = false) =>
    m.try({ type: "OfferSecret", id: "db", sealed: sealedSample(letter), dryRun });
  const setByHand = (letter: string) => m.must("SetSecret", "db", { sealed: sealedSample(letter) });
  const value = () => m.world.get(secrets, "db")?.row.sealed?.data[0];
  return { m, offer, setByHand, value };
}
const outcome = (name: string) => ({ answer: { outcome: name } });

it("a secret follows the project's value, and an unchanged value writes nothing", () => {
  const { m, offer, value } = open();
  expect(offer("A")).toMatchObject(outcome("created"));
  expect(offer("A")).toMatchObject(outcome("unchanged"));
  expect([m.events("SecretSet").length, m.events("SecretOffered").length]).toEqual([1, 1]);
  expect(offer("B", true)).toMatchObject(outcome("changed"));
  expect(value()).toBe("A");
  expect(offer("B")).toMatchObject(outcome("changed"));
  expect(value()).toBe("B");
});

it("a value that was set by hand stays, and is reported only when the project's changes", () => {
  const { offer, setByHand, value } = open();
  offer("A");
  setByHand("H");
  expect(offer("A")).toMatchObject(outcome("unchanged"));
  expect(offer("B")).toMatchObject(outcome("kept"));
  expect(offer("B")).toMatchObject(outcome("unchanged"));
  expect(value()).toBe("H");
  setByHand("B");
  expect(offer("C")).toMatchObject(outcome("changed"));
});

it("a secret that was set by hand, or is from a backup, follows the project once both have had the same value", () => {
  const { offer, setByHand } = open();
  setByHand("A");
  expect(offer("B")).toMatchObject(outcome("kept"));
  expect(offer("A")).toMatchObject(outcome("unchanged"));
  expect(offer("B")).toMatchObject(outcome("changed"));
});

it("a secret goes on following the project after a rotation of the cluster secret", () => {
  const { m, offer } = open();
  offer("A");
  m.must("ResealSecret", "db", { sealed: sealedSample("R", "fedcba9876543210") });
  expect(offer("B")).toMatchObject(outcome("changed"));
});

it("a dry run gives the outcome of the deployment", () => {
  const { offer, setByHand } = open();
  setByHand("H");
  expect([offer("H", true), offer("G", true)]).toMatchObject([outcome("unchanged"), outcome("kept")]);
});
