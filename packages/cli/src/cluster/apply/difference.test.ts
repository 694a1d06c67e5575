import { rootCertificates } from "node:tls";
import { expect, it } from "vitest";
import { differenceTable, valueText } from "./difference.ts";

const [one = "", other = ""] = rootCertificates;

it("a plan shows certificates in one short line, and tells different ones apart", () => {
  const table = differenceTable([{ key: "backup.remote_ca", now: one, wanted: `${one}\n${other}`, change: "restart" }]);
  expect(table.trimEnd().split("\n")).toHaveLength(2);
  expect(table).toMatch(/1 certificate \(\w{8}\) +2 certificates \(\w{8}\)/);
  expect(valueText(one)).not.toBe(valueText(other));
});
