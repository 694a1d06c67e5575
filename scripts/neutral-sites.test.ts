/** Every site is a profile: the code of the domain `sites` names no customer, vendor or model. Tests and fixtures may. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { listFiles, root } from "./suites/tree.ts";

const makers = "dell|hpe?|lenovo|supermicro|fujitsu|cisco|juniper|arista|mikrotik|ubiquiti|onlogic|advantech|asus|asrock";
const parts = "intel|amd|nvidia|mellanox|broadcom|realtek|samsung|seagate|kioxia|micron";
const models =
  "poweredge|proliant|edgeline|thinkedge|thinksystem|thinkcentre|optiplex|nuc|xeon|epyc|idrac|ilo|connectx|raspberry";
/** Products that a site may run, and that an adapter file describes. */
const products = "kairos|palette|spectro|spectrocloud|nodewright|kubevirt|piraeus|portworx";
/** What a company's own name would stand in: a host of the internet, or the name of a firm. */
const hosts = String.raw`(?<![\w.-])(?!(?:[\w-]+\.)*example\.)[a-z0-9-]+(?:\.[a-z0-9-]+)*\.(?:com|net|org|io|de)\b(?![/.(\w])`;
const firms = "inc|gmbh|llc|ltd|corp";
const names = new RegExp(String.raw`\b(?:${[makers, parts, models, products, firms].join("|")})\b|${hosts}`, "g");

/** Words inside identifiers count too. */
const findNames = (text: string): readonly string[] =>
  text
    .replaceAll(/([a-z])([A-Z])|_/g, "$1 $2")
    .toLowerCase()
    .match(names) ?? [];

it("finds a name in a text, an identifier and an address", () => {
  expect(findNames('if (isDellBox || model === "NUC") post("hub.acme.com"); // hub.example.com')).toEqual([
    "dell",
    "nuc",
    "hub.acme.com",
  ]);
});

it("the code of sites names no customer and no hardware", () => {
  const files = listFiles().filter(
    (file) => /^packages\/.*\/sites(?:\/.*)?\.tsx?$/.test(file) && !/\.test\.|\/testing\//.test(file),
  );
  expect(files.length).toBeGreaterThan(40);
  const found = files.flatMap((file) => findNames(readFileSync(join(root, file), "utf8")).map((name) => `${file}: ${name}`));
  expect(found).toEqual([]);
});
