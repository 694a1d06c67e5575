import { describe, expect, it } from "vitest";
import { nearestNames, nearestOffers, sizeText } from "./nearest-offer.ts";

const offer = (name: string, cpus: number, gb: number) => ({ name, cpus, memoryMb: gb * 1024 });
const sold = [offer("cx23", 2, 4), offer("cx33", 4, 8), offer("cx43", 8, 16), offer("cpx32", 4, 8), offer("ccx13", 2, 8)];
const names = (wanted: Parameters<typeof nearestOffers>[1]) => nearestOffers(sold, wanted).map(({ name }) => name);

describe("the nearest offer", () => {
  it("has as many processors and as much memory, and of equals the name that begins alike", () => {
    expect(names({ name: "cx32", cpus: 4, memoryMb: 8192 }).slice(0, 2)).toEqual(["cx33", "cpx32"]);
    expect(names({ name: "cpx31", cpus: 4, memoryMb: 8192 })[0]).toBe("cpx32");
  });

  it("is rather a larger one than a smaller one", () => {
    const two = [offer("half", 2, 4), offer("double", 8, 16)];
    expect(nearestOffers(two, { name: "x", cpus: 4, memoryMb: 8192 })[0]?.name).toBe("double");
  });

  it("is a small machine when nothing is known of the wanted one", () => {
    expect(names({ name: "unheard-of" })[0]).toBe("ccx13");
  });

  it("is told with its size", () => {
    expect(sold.slice(0, 1).map(sizeText)).toEqual(["2 vCPU, 4 GB"]);
    expect(sizeText({ cpus: 1, memoryMb: 614 })).toBe("1 vCPU, 0.6 GB");
  });
});

describe("the nearest name", () => {
  it.each([
    ["europewest", ["westeurope", "westus2", "eastus"], "westeurope"],
    ["europe-west33", ["europe-west1", "europe-west3", "us-west3"], "europe-west3"],
    ["noodes", ["default", "nodes"], "nodes"],
    ["7", ["1", "2"], "2"],
  ])("for %s, among %j, is %s", (wanted, there, nearest) => {
    expect(nearestNames(there, wanted)[0]).toBe(nearest);
  });
});
