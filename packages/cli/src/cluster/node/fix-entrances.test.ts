import { expect, it } from "vitest";
import { fixInTurn, type FixPorts } from "./fix-entrances.ts";

/** A fixed entrance is down at the first poll, and serves at the second unless it is `broken`. */
function entrancesWith(broken?: string) {
  const happened: string[] = [];
  let node = "";
  let polls = 0;
  const ports: FixPorts = {
    report: () => undefined,
    fixNode: (name) => {
      happened.push(`fix ${name}`);
      node = name;
      polls = 0;
      return Promise.resolve({ checks: [], isComplete: true });
    },
    listEntrances: () => {
      polls += 1;
      const serves = polls > 1 && node !== broken;
      if (serves) happened.push(`${node} serves`);
      return Promise.resolve([{ node, proxy: "haproxy", state: serves ? "serving" : "starting" }]);
    },
  };
  return { happened, ports };
}

it("the next entrance is fixed only when the one before serves again", async () => {
  const { happened, ports } = entrancesWith();
  await fixInTurn(["n1", "n2"], ports);
  expect(happened).toEqual(["fix n1", "n1 serves", "fix n2", "n2 serves"]);
});

it("an entrance that does not come back spares the others", async () => {
  const { happened, ports } = entrancesWith("n1");
  const reports = await fixInTurn(["n1", "n2"], ports, 0);
  expect(happened).toEqual(["fix n1"]);
  expect(reports).toMatchObject([{ name: "n1", fix: { state: "failed" } }]);
});
